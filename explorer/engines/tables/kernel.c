/* The loops of the table engine that run for every state: row sets, steps, symmetry, and cache keys of properties.

   kernel.py and loops.py call them and document the arguments; transitions.py describes lookups, moves and entries.
   links.h has the values of long links, and links/operations.py describes their operations.
   This is a plain shared library without Python's headers, compiled when everyway is installed. */

#include <stdint.h>

#define INLINE static inline __attribute__((always_inline))

/* Call a function whose last argument is the number of words in a row. Most rows have one or two, and for these the
   compiler makes copies without loops over words. */
#define BY_WIDTH(words, function, ...) \
  ((words) == 1 ? function(__VA_ARGS__, 1) : (words) == 2 ? function(__VA_ARGS__, 2) : function(__VA_ARGS__, words))

/* The checksum of the source, so that kernel.py can detect a stale library. */
int64_t everyway_source(void) { return SOURCE; }

INLINE int is_equal(const int64_t *one, const int64_t *other, int64_t words) {
  int64_t difference = 0;
  for (int64_t word = 0; word < words; word++) difference |= one[word] ^ other[word];
  return !difference;
}

INLINE void copy(int64_t *to, const int64_t *row, int64_t words) {
  for (int64_t word = 0; word < words; word++) to[word] = row[word];
}

/* Sets of rows. */

#define AHEAD 16 /* Slots are prefetched this many rows ahead; cache misses would otherwise dominate. */

/* A free slot is 0. Otherwise its lower bits, those of `last`, hold a row number plus 1. The upper bits come from the
   row's hash, so that most mismatches are detected without fetching the row. */
typedef struct {
  int64_t *rows;
  uint32_t *slots;
  int64_t last; /* The index of the last slot; the number of slots is a power of two. */
  int64_t words, count;
} RowSet;

INLINE uint64_t hash_of(const int64_t *row, int64_t words) {
  uint64_t mixed = 0;
  for (int64_t word = 0; word < words; word++) {
    mixed = (mixed ^ (uint64_t)row[word]) * 0x9E3779B97F4A7C15u;
    mixed ^= mixed >> 32;
  }
  return mixed * 0xBF58476D1CE4E5B9u;
}

/* Return the slot that holds a row, or the free slot where it belongs. */
INLINE uint32_t *slot_of(RowSet set, const int64_t *row, int64_t words) {
  uint64_t hash = hash_of(row, words);
  for (uint64_t at = hash >> 32;; at++) {
    uint32_t *slot = set.slots + (at & set.last);
    if (!*slot) return slot;
    if ((*slot ^ (uint32_t)hash) <= set.last && is_equal(set.rows + ((*slot & set.last) - 1) * words, row, words))
      return slot;
  }
}

INLINE void fetch(RowSet set, const int64_t *rows, int64_t at, int64_t count, int64_t words) {
  if (at < count) __builtin_prefetch(set.slots + (hash_of(rows + at * words, words) >> 32 & set.last));
}

INLINE void find(RowSet set, const int64_t *rows, int64_t count, int64_t *numbers, int64_t words) {
  for (int64_t at = 0; at < count; at++) {
    fetch(set, rows, at + AHEAD, count, words);
    numbers[at] = (*slot_of(set, rows + at * words, words) & set.last) - 1;
  }
}

/* Write the number of each row; -1 for rows that are not in the set. */
void everyway_find(const RowSet *set, const int64_t *rows, int64_t count, int64_t *numbers) {
  BY_WIDTH(set->words, find, *set, rows, count, numbers);
}

INLINE int64_t add(RowSet set, const int64_t *rows, int64_t count, int64_t *numbers, int64_t *fresh, int64_t words) {
  int64_t added = 0;
  for (int64_t at = 0; at < count; at++) {
    fetch(set, rows, at + AHEAD, count, words);
    const int64_t *row = rows + at * words;
    uint32_t *slot = slot_of(set, row, words);
    if (!*slot) {
      copy(set.rows + (set.count + added) * words, row, words);
      fresh[added++] = at;
      *slot = (hash_of(row, words) & ~set.last) | (set.count + added);
    }
    numbers[at] = (*slot & set.last) - 1;
  }
  return added;
}

/* Add rows to a set that has space for them. Write the number of each row and the positions of the new ones; return
   how many are new. */
int64_t everyway_add(const RowSet *set, const int64_t *rows, int64_t count, int64_t *numbers, int64_t *fresh) {
  return BY_WIDTH(set->words, add, *set, rows, count, numbers, fresh);
}

INLINE void fill(RowSet set, int64_t words) {
  for (int64_t at = 0; at < set.count; at++) {
    fetch(set, set.rows, at + 2 * AHEAD, set.count, words);
    uint64_t hash = hash_of(set.rows + at * words, words), slot = hash >> 32;
    while (set.slots[slot & set.last]) slot++;
    set.slots[slot & set.last] = (hash & ~set.last) | (at + 1);
  }
}

/* Insert all rows into the empty hash table. */
void everyway_fill(const RowSet *set) { BY_WIDTH(set->words, fill, *set); }

#include "links.h"

/* The arrays of transitions.py and links/operations.py. */

typedef struct {
  int32_t number, part, word, shift;
  int64_t mask, first;
} Lookup;

typedef struct {
  int32_t run, then, put, puts, awaits;
  _Bool is_fault, is_repair, is_cut, writes, may_sleep;
  _Bool is_skipped[2]; /* Whether its list is only counted: [0] if the source is awake, [1] if it sleeps. */
  _Bool is_optional, only_continues, for_each;
} Move;

/* What a lookup does with a long value of a link. */
typedef struct {
  Links *links; /* Null if the lookup has no operation. */
  int64_t operator, message, argument;
} Operation;

/* The table entries that a loop found missing, possibly with duplicates. */
typedef struct {
  int64_t room, count;
  int64_t *queries; /* The lookup in the upper 32 bits, the value number in the lower. */
  _Bool *rows;        /* Whether each row misses an entry. */
} Misses;

typedef struct {
  const Lookup *lookups;
  const Move *moves;
  const int32_t *puts;
  int32_t *entries;
  const int64_t *deltas;
  int64_t words;
  const RowSet *sparse_keys; /* The evaluated queries about sparse parts, and their entries. */
  const int32_t *sparse_entries;
  Misses *misses;
  const Operation *operations; /* One for each lookup; null if no link has a long value. */
} Tables;

#define UNKNOWN INT32_MIN /* Entries are stored with this bit flipped, so that zeroed memory means "unknown". */
#define KEY_BIT ((int64_t)1 << 31)
#define ROOM_QUERY 0

INLINE int32_t miss(const Tables *tables, int64_t query, int64_t at) {
  Misses *misses = tables->misses;
  if (misses->count < misses->room) misses->queries[misses->count] = query;
  misses->count++, misses->rows[at] = 1;
  return 0;
}

INLINE int32_t sparse_entry(const Tables *tables, int64_t query, int64_t at) {
  int64_t found;
  find(*tables->sparse_keys, &query, 1, &found, 1);
  return found >= 0 ? tables->sparse_entries[found] ^ UNKNOWN : miss(tables, query, at);
}

/* Return whether an operation applies to a value: whether that is long, or a PUT makes it long. */
INLINE _Bool applies(const Operation *operation, int64_t value) {
  const Links *links = operation->links;
  return links && links->lengths[value] + (operation->operator == PUT) > links->max_short_length;
}

/* Return the entry that a lookup's operation gives for a value to which it applies.

   Within one loop, an entry is either always missing or never, which `expand` needs to undo its counts: the limit does
   not change, and a value that was refused for lack of room is refused again. */
INLINE int32_t long_entry(const Tables *tables, int64_t lookup, int64_t value, int64_t at) {
  const Operation *operation = tables->operations + lookup;
  Links *links = operation->links;
  int64_t operator = operation->operator;
  if (operator == FOR_DELIVERABLE || operator == FOR_DISTINCT) return operation->argument;
  if (operator == COUNT_COPIES || operator == COUNT_RUNS)
    return sparse_entry(tables, lookup << 32 | KEY_BIT | count_message(links, value, operator, operation->message), at);
  int32_t changed = change(links, value, operator, operation->message, operation->argument);
  if (changed == NO_ROOM || changed >= links->limit) return miss(tables, ROOM_QUERY, at);
  int64_t first = tables->lookups[lookup].first;
  if (first >= 0) tables->entries[first + value] = changed ^ UNKNOWN; /* A dense table has room for it anyway. */
  return changed;
}

/* Like `entry`, if no dense table has the entry. */
__attribute__((noinline)) static int32_t rare_entry(const Tables *tables, int64_t lookup, int64_t value, int64_t at) {
  if (tables->operations && applies(tables->operations + lookup, value)) return long_entry(tables, lookup, value, at);
  int64_t query = lookup << 32 | value;
  return tables->lookups[lookup].first < 0 ? sparse_entry(tables, query, at) : miss(tables, query, at);
}

/* Return a lookup's entry for a row. If it is missing, record that for position `at`, and return 0. */
INLINE int32_t entry(const Tables *tables, const Lookup *lookup, const int64_t *row, int64_t at, int64_t words) {
  int64_t value = row[words == 1 ? 0 : lookup->word] >> lookup->shift & lookup->mask;
  int32_t stored = __builtin_expect(lookup->first >= 0, 1) ? tables->entries[lookup->first + value] : 0;
  return __builtin_expect(stored != 0, 1) ? stored ^ UNKNOWN : rare_entry(tables, lookup->number, value, at);
}

/* Steps. */

typedef struct {
  int64_t room, count; /* The capacity, and the number of steps found, which may exceed it. */
  int64_t *at, *rows, *moves, *sources;
  int64_t *skipped; /* For each move, the number of skipped steps; null if no step may be skipped. */
  _Bool *busy;      /* For each state, whether a skipped step changes it. */
} Steps;

/* A state, and the source whose steps are being followed. */
typedef struct {
  const int64_t *row;
  int64_t at, source;
  _Bool sleeps;
  int counts; /* The weight of a skipped step: 1, or -1 to undo its count. */
} Origin;

/* Return the list of moves that a lookup leads to, following `continue_with` entries; 0 if there is none. */
INLINE int32_t list_of(const Tables *tables, const Lookup *lookup, const int64_t *row, int64_t at, int64_t words) {
  int32_t list = entry(tables, lookup, row, at, words);
  while (list < 0) list = entry(tables, tables->lookups - list, row, at, words);
  return list;
}

/* The first of some puts misses its entry. Also record the misses of the first put into each other part; otherwise a
   new broadcast would widen all rows once per channel. */
static void note_others(const Tables *tables, const int32_t *puts, int32_t count, const int64_t *row, int64_t at) {
  for (int32_t k = 1; k < count; k++) {
    int32_t first = 0;
    while (tables->lookups[puts[first]].part != tables->lookups[puts[k]].part) first++;
    if (first == k) entry(tables, tables->lookups + puts[k], row, at, tables->words);
  }
}

/* Write the row after a move; return whether all entries that it needs are known. */
INLINE int make(const Tables *tables, int32_t number, const int64_t *before, int64_t at, int64_t *row, int64_t words) {
  const Move *move = tables->moves + number;
  for (int64_t word = 0; word < words; word++) row[word] = before[word] + tables->deltas[number * words + word];
  for (int32_t k = 0; k < move->puts; k++) {
    const Lookup *lookup = tables->lookups + tables->puts[move->put + k];
    int64_t missed = tables->misses->count, value = entry(tables, lookup, row, at, words);
    if (tables->misses->count > missed) {
      note_others(tables, tables->puts + move->put + k, move->puts - k, row, at);
      return 0;
    }
    int64_t *word = row + (words == 1 ? 0 : lookup->word);
    *word = (*word & ~(lookup->mask << lookup->shift)) | value << lookup->shift;
  }
  return 1;
}

static void follow_further(const Tables *tables, Steps *steps, const Origin *from, const int64_t *before, int32_t list);

/* Take every move of a list, following further lookups until each step is complete. `row` is scratch space. */
INLINE void follow(const Tables *restrict tables, Steps *restrict steps, Origin from, const int64_t *before,
                   int32_t list, int64_t *restrict row, int64_t words) {
  _Bool is_busy = 0;
  for (int32_t number = list, end = list + tables->moves[list].run; number < end; number++) {
    const Move *move = tables->moves + number;
    if (!make(tables, number, before, from.at, row, words)) continue;
    if (move->then) {
      int32_t next = list_of(tables, tables->lookups + move->then, row, from.at, words);
      if (!next) continue;
      /* As in `take_list`. */
      const _Bool *is_skipped = tables->moves[next].is_skipped, is_same = is_equal(row, from.row, words);
      if (steps->skipped && is_skipped[from.sleeps] && (is_same | from.sleeps)) {
        steps->skipped[next] += from.counts;
        is_busy |= !(is_same & is_skipped[0]);
      } else {
        follow_further(tables, steps, &from, row, next);
      }
      continue;
    }
    int is_same = is_equal(row, from.row, words);
    if (steps->skipped && ((from.sleeps & move->may_sleep) | (is_same & !move->writes))) {
      steps->skipped[number] += from.counts;
      steps->busy[from.at] |= !is_same;
    } else if (steps->count++ < steps->room) {
      int64_t at = steps->count - 1;
      copy(steps->rows + at * words, row, words);
      steps->at[at] = from.at, steps->moves[at] = number, steps->sources[at] = from.source;
    }
  }
  if (is_busy) steps->busy[from.at] = 1;
}

static void follow_further(const Tables *tables, Steps *steps, const Origin *from, const int64_t *before,
                           int32_t list) {
  int64_t row[tables->words];
  BY_WIDTH(tables->words, follow, tables, steps, *from, before, list, row);
}

/* A source with the list of moves that it offers in a state. */
typedef struct {
  int32_t source, list;
} Offer;

/* Take a list of moves out of a state, or only count it; return whether it was counted and changes the state. */
INLINE _Bool take_list(const Tables *restrict tables, Steps *restrict steps, Origin from, int32_t list,
                       int64_t *after, int64_t words) {
  const _Bool *is_skipped = tables->moves[list].is_skipped;
  if (is_skipped[from.sleeps] && steps->skipped) {
    steps->skipped[list] += from.counts;
    return !is_skipped[0];
  }
  follow(tables, steps, from, from.row, list, after, words);
  return 0;
}

/* Follow the list of moves for each message that a lookup visits in a long value. */
__attribute__((noinline)) static void take_each(const Tables *tables, Steps *steps, const Origin *from,
                                                const Lookup *lookup) {
  const Operation *operation = tables->operations + lookup->number;
  const Links *links = operation->links;
  int64_t words = tables->words, after[words], value = from->row[lookup->word] >> lookup->shift & lookup->mask;
  const Run *first = links->runs + links->begins[value], *end = links->runs + links->begins[value + 1];
  if (links->is_queue && operation->operator == FOR_DELIVERABLE) end = first + 1;
  for (const Run *run = first; run < end; run++) {
    if (links->is_queue && !is_first_run(first, run)) continue;
    int32_t list = sparse_entry(tables, (int64_t)lookup->number << 32 | KEY_BIT | run->message, from->at);
    if (list < 0) list = list_of(tables, tables->lookups - list, from->row, from->at, words);
    if (list) BY_WIDTH(words, follow, tables, steps, *from, from->row, list, after);
  }
}

/* Take the lists of moves that the sources offer in a state. If `asleep` is given, most are only counted. */
INLINE void take(const Tables *restrict tables, Steps *restrict steps, Origin from, const Offer *offers,
                 int64_t count, const _Bool *asleep, int64_t *after, int64_t words) {
  _Bool is_busy = 0;
  for (const Offer *offer = offers; offer < offers + count; offer++) {
    const Move *move = tables->moves + offer->list;
    from.source = offer->source;
    from.sleeps = asleep && asleep[from.source];
    if (!move->only_continues) {
      is_busy |= take_list(tables, steps, from, offer->list, after, words);
      continue;
    }
    if (move->for_each) {
      Origin origin = from; /* A copy, so that `from` can stay in registers. */
      take_each(tables, steps, &origin, tables->lookups + move->then);
      continue;
    }
    /* These moves, such as the deliveries of a set network, change nothing, so no row is built for them. */
    for (const Move *end = move + move->run; move < end; move++) {
      int32_t list = list_of(tables, tables->lookups + move->then, from.row, from.at, words);
      if (list) is_busy |= take_list(tables, steps, from, list, after, words);
    }
  }
  if (is_busy) steps->busy[from.at] = 1;
}

INLINE void expand(const Tables *restrict tables, Steps *restrict steps, const int64_t *rows, int64_t count,
                   const int64_t *lookups, int64_t sources, const uint16_t *by, const _Bool *sleeps, int64_t words) {
  int64_t after[words];
  Offer offers[sources + 1];
  for (int64_t at = 0; at < count; at++) {
    const int64_t *row = rows + at * words, written = steps->count;
    const _Bool *asleep = by ? sleeps + by[at] * sources : 0;
    int64_t n = 0;
    for (int64_t source = 0; source < sources; source++) {
      offers[n] = (Offer){source, list_of(tables, tables->lookups + lookups[source], row, at, words)};
      n += offers[n].list != 0; /* A branch would be mispredicted often. */
    }
    take(tables, steps, (Origin){.row = row, .at = at, .counts = 1}, offers, n, asleep, after, words);
    if (__builtin_expect(tables->misses->rows[at], 0)) {
      if (by) take(tables, steps, (Origin){.row = row, .at = at, .counts = -1}, offers, n, asleep, after, words);
      steps->count = written;
    }
  }
}

/* Write all steps that some sources offer in some states, except in states that miss an entry.

   `lookups` holds the first lookup of each source. `sleeps` is the sleep table, and `by` holds each state's line in it;
   `by` is null if no step may be skipped. */
void everyway_steps(const Tables *tables, const int64_t *rows, int64_t count, Steps *steps, const int64_t *lookups,
                    int64_t sources, const uint16_t *by, const _Bool *sleeps) {
  BY_WIDTH(tables->words, expand, tables, steps, rows, count, lookups, sources, by, sleeps);
}

/* Merge two lists of steps that are sorted by `at`; on ties, those of the first list come first. */
void everyway_merge(const Steps *first, const Steps *second, Steps *merged, int64_t words) {
  int64_t i = 0, j = 0;
  for (int64_t k = 0; k < first->count + second->count; k++) {
    int is_first = j == second->count || (i < first->count && first->at[i] <= second->at[j]);
    const Steps *from = is_first ? first : second;
    int64_t at = is_first ? i : j;
    i += is_first, j += !is_first;
    merged->at[k] = from->at[at], merged->moves[k] = from->moves[at], merged->sources[k] = from->sources[at];
    BY_WIDTH(words, copy, merged->rows + k * words, from->rows + at * words);
  }
}

/* Symmetry. */

/* The effect of swapping two nodes on a part: the lookup of its new value, and the part that receives it. */
typedef struct {
  int64_t lookup, to;
} Swap;

/* A `Swap` with its lookups resolved. */
typedef struct {
  Lookup from;
  int32_t word, shift; /* The position of the receiving part. */
} Transfer;

INLINE void swap(const Tables *tables, const Transfer *transfers, int64_t parts, const int64_t *row, int64_t at,
                 int64_t *restrict after, int64_t words) {
  int64_t first = 0, second = 0; /* Short rows stay in registers. */
  for (int64_t word = 0; word < words; word++) after[word] = 0;
  for (const Transfer *one = transfers; one < transfers + parts; one++) {
    int64_t bits = (int64_t)entry(tables, &one->from, row, at, words) << one->shift;
    if (words == 1) first |= bits;
    else if (words == 2) first |= bits & (one->word - 1), second |= bits & -one->word;
    else after[one->word] |= bits;
  }
  if (words <= 2) after[0] = first;
  if (words == 2) after[1] = second;
}

INLINE void sort(const Tables *tables, int64_t *rows, int64_t count, int64_t *keys, int64_t nodes,
                 const Transfer *transfers, int64_t parts, _Bool *is_tied, int64_t words) {
  int64_t after[words];
  for (int64_t at = 0; at < count; at++) {
    int64_t *row = rows + at * words, *key = keys + at * nodes;
    const _Bool *is_missing = tables->misses->rows + at;
    for (int64_t sorted = 1; sorted < nodes && !*is_missing; sorted++)
      for (int64_t k = sorted - 1; k >= 0 && transfers[k * parts].from.number && key[k] > key[k + 1]; k--) {
        swap(tables, transfers + k * parts, parts, row, at, after, words);
        if (*is_missing) break;
        int64_t greater = key[k];
        key[k] = key[k + 1], key[k + 1] = greater;
        copy(row, after, words);
      }
    if (*is_missing) continue;
    for (int64_t k = 0; k + 1 < nodes; k++)
      if (transfers[k * parts].from.number && key[k] == key[k + 1]) {
        swap(tables, transfers + k * parts, parts, row, at, after, words);
        is_tied[at] |= !is_equal(row, after, words);
      }
  }
}

/* Sort the nodes of each row by key, in place, by swapping neighbours. Flag rows in which tied nodes differ.

   `swaps` has a line for each node and its successor, with lookups of 0 if they are not interchangeable. `transfers` is
   scratch space with as many items. A row that misses an entry is left partly sorted, and so are its keys. */
void everyway_sort(const Tables *tables, int64_t *rows, int64_t count, int64_t *keys, int64_t nodes, const Swap *swaps,
                   int64_t parts, _Bool *is_tied, Transfer *transfers) {
  for (int64_t at = 0; at < nodes * parts; at++) {
    const Lookup *to = tables->lookups + swaps[at - at % parts + swaps[at].to].lookup;
    transfers[at] = (Transfer){tables->lookups[swaps[at].lookup], to->word, to->shift};
  }
  BY_WIDTH(tables->words, sort, tables, rows, count, keys, nodes, transfers, parts, is_tied);
}

/* A part of some rows, and what each of its values adds to the signatures of the nodes. */
typedef struct {
  int64_t word, shift, mask;
  const int64_t *terms; /* For each value, a term for each node; -1 if they have not been computed. */
} Summand;

INLINE void sum(const Summand *summands, int64_t parts, const int64_t *rows, int64_t count, int64_t words,
                int64_t *restrict sums, _Bool *restrict is_missing, int64_t nodes) {
  for (int64_t at = 0; at < count; at++, rows += words, sums += nodes) {
    int64_t own[nodes], signs = 0;
    for (int64_t node = 0; node < nodes; node++) own[node] = 0;
    for (const Summand *one = summands; one < summands + parts; one++) {
      const int64_t *terms = one->terms + (rows[one->word] >> one->shift & one->mask) * nodes;
      signs |= terms[0];
      for (int64_t node = 0; node < nodes; node++) own[node] += terms[node];
    }
    copy(sums, own, nodes);
    is_missing[at] = signs < 0;
  }
}

/* Add up the signature of each node in each row, and flag the rows for which terms are missing. */
void everyway_signatures(const Summand *summands, int64_t parts, const int64_t *rows, int64_t count, int64_t words,
                         int64_t *sums, _Bool *is_missing, int64_t nodes) {
  if (nodes == 3) sum(summands, parts, rows, count, words, sums, is_missing, 3); /* The most common group. */
  else sum(summands, parts, rows, count, words, sums, is_missing, nodes);
}

/* Cache keys of properties. */

/* One field of a key: the projection of one part of some rows. */
typedef struct {
  const int64_t *rows;
  int64_t words, word, shift, mask;
  int64_t column, left; /* The field's word and shift in a key. */
  const int64_t *codes; /* The code of each value's projection; -1 if it has not been computed. */
} KeyField;

/* Write the key of each state or step, and flag the fields for which a code is missing. */
void everyway_keys(const KeyField *fields, int64_t seen, int64_t *restrict keys, int64_t count, int64_t columns,
                   _Bool *is_missing) {
  for (int64_t k = 0; k < seen; k++) {
    KeyField field = fields[k];
    int64_t all = 0;
    for (int64_t at = 0; at < count; at++) {
      int64_t code = field.codes[field.rows[at * field.words + field.word] >> field.shift & field.mask];
      keys[at * columns + field.column] |= (uint64_t)code << field.left;
      all |= code;
    }
    is_missing[k] = all < 0;
  }
}

/* MPI searches. */

/* Write the positions of some rows sorted by owner, and the end of each owner's range into `ends`, which must be 0.

   `hashes` has a hash for each value of each byte of a row; `owners` is scratch space with one item per row. */
void everyway_by_owner(const uint8_t *rows, int64_t count, int64_t words, const int64_t *hashes, int64_t among,
                       uint16_t *owners, int64_t *ends, int64_t *positions) {
  for (int64_t at = 0; at < count; at++) {
    uint64_t sum = 0;
    for (const int64_t *of_word = hashes; of_word < hashes + words * 8 * 256; of_word += 8 * 256)
      for (int byte = 0; byte < 8; byte++) sum ^= of_word[byte * 256 + *rows++];
    owners[at] = (sum * 0x9E3779B97F4A7C15u >> 32) * among >> 32;
  }
  for (int64_t at = 0; at < count; at++) ends[owners[at]]++;
  for (int64_t owner = 0, begin = 0; owner < among; owner++) {
    int64_t size = ends[owner];
    ends[owner] = begin, begin += size;
  }
  for (int64_t at = 0; at < count; at++) positions[ends[owners[at]]++] = at;
}

/* Novelty search. */

#define MAX_FACTS 256 /* Further facts of a state are ignored. */

/* For each state, write how often the rarest pair of its facts has been seen; then count its pairs.

   `facts` has `lines` lines, each with a hash for each state; 0 stands for no fact. `counts` is a table of `mask + 1`
   saturating counters without keys, so a collision only makes a state look less rare. */
void everyway_count_pairs(const uint64_t *facts, int64_t lines, int64_t states, uint8_t *counts, int64_t mask,
                          int64_t *rarest) {
  uint64_t own[MAX_FACTS] = {1}; /* A fact that is always true, so that single facts count as pairs too. */
  for (int64_t state = 0; state < states; state++) {
    int size = 1, least = UINT8_MAX;
    for (int64_t line = 0; line < lines && size < MAX_FACTS; line++) {
      own[size] = facts[line * states + state];
      size += own[size] != 0; /* A branch would be mispredicted often. */
    }
    for (int i = 1; i < size; i++)
      for (int j = 0; j < i; j++) {
        uint64_t key = own[i] + own[j];
        key ^= key >> 31, key *= 0x9E3779B97F4A7C15u, key ^= key >> 29;
        uint8_t *count = counts + (key & mask);
        if (*count == UINT8_MAX) continue; /* The usual case, in which a store would double the time. */
        if (*count < least) least = *count;
        ++*count;
      }
    rarest[state] = least;
  }
}
