/* The loops of the table engine that run for every state: sets of rows, steps, symmetry, and what properties see.

   kernel.py calls them and says what goes in and out; model.py describes looks, moves and answers. It is a plain
   library without Python's headers, compiled when everyway is installed. */

#include <stdint.h>

#define INLINE static inline __attribute__((always_inline))

/* Call a function whose last argument is the number of words in a row. Most rows have one or two, and for these the
   compiler makes copies without loops over words. */
#define BY_WIDTH(words, function, ...) \
  ((words) == 1 ? function(__VA_ARGS__, 1) : (words) == 2 ? function(__VA_ARGS__, 2) : function(__VA_ARGS__, words))

/* The source that this was compiled from, so that kernel.py does not load an old one. */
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

#define AHEAD 16 /* A slot is fetched this many rows before it is needed: waiting for it would take most of the time. */

/* A slot is 0 if it is free. Else its lower bits, those of `last`, are the number of a row plus 1. The others are bits
   of the row's hash, so that few rows are fetched only to see that they differ. */
typedef struct {
  int64_t *rows;
  uint32_t *slots;
  int64_t last; /* The last slot; their number is a power of two. */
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

/* Return the slot of a row, or the free one where it would be put. */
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

/* Write the number of each row; -1 for those that are not there. */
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

/* Add those rows that are new, for which there must be room. Write the number of each row and the positions of the new
   ones; return how many these are. */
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

/* Put all rows into the slots, which are free. */
void everyway_fill(const RowSet *set) { BY_WIDTH(set->words, fill, *set); }

/* The tables of model.py. */

typedef struct {
  int32_t number, part, word, shift;
  int64_t mask, first;
} Look;

typedef struct {
  int32_t run, then, put, puts, awaits;
  _Bool is_fault, is_repair, is_cut, writes, may_sleep;
  _Bool is_skipped[2]; /* Whether its list is only counted, where the source is awake and where it sleeps. */
} Move;

/* Questions that the model has not answered yet; the same one may be there many times. */
typedef struct {
  int64_t room, count;
  int64_t *questions; /* The look, and in the lower half the value. */
  _Bool *rows;        /* For which rows any is lacking. */
} Lacking;

typedef struct {
  const Look *looks;
  const Move *moves;
  const int32_t *puts, *answers;
  const int64_t *deltas;
  int64_t words;
  const RowSet *pairs; /* The questions about sparse parts, and their answers. */
  const int32_t *of_pairs;
  Lacking *lacking;
} Tables;

#define UNKNOWN INT32_MIN /* Answers are stored with this bit flipped, so that fresh memory says "unknown". */

__attribute__((noinline)) static int32_t rare_answer(const Tables *tables, int64_t look, int64_t value, int64_t at) {
  int64_t question = look << 32 | value, found = -1;
  if (tables->looks[look].first < 0) find(*tables->pairs, &question, 1, &found, 1);
  if (found >= 0) return tables->of_pairs[found] ^ UNKNOWN;
  Lacking *lacking = tables->lacking;
  if (lacking->count < lacking->room) lacking->questions[lacking->count] = question;
  lacking->count++, lacking->rows[at] = 1;
  return 0;
}

/* Return the answer to a look at a row. If there is none yet, note that for the position `at`, and return 0. */
INLINE int32_t answer(const Tables *tables, const Look *look, const int64_t *row, int64_t at, int64_t words) {
  int64_t value = row[words == 1 ? 0 : look->word] >> look->shift & look->mask;
  int32_t stored = __builtin_expect(look->first >= 0, 1) ? tables->answers[look->first + value] : 0;
  return __builtin_expect(stored != 0, 1) ? stored ^ UNKNOWN : rare_answer(tables, look->number, value, at);
}

/* Steps. */

typedef struct {
  int64_t room, count; /* How many steps there is room for, and how many there are. */
  int64_t *at, *rows, *moves, *sources;
  int64_t *skipped; /* How often each move was made by steps that are only counted; null if all are written. */
  _Bool *busy;      /* In which states one of these changes anything. */
} Steps;

/* A state, and the source of the steps that are looked for. */
typedef struct {
  const int64_t *row;
  int64_t at, source;
  _Bool sleeps;
  int counts; /* What a step that is skipped counts for: 1, or -1 to take it back. */
} Origin;

/* Return the list of moves that a look leads to, through those that only look further; 0 if there is none. */
INLINE int32_t list_of(const Tables *tables, const Look *look, const int64_t *row, int64_t at, int64_t words) {
  int32_t list = answer(tables, look, row, at, words);
  while (list < 0) list = answer(tables, tables->looks - list, row, at, words);
  return list;
}

/* The first of some puts lacks its answer; note what the first put into each other part lacks, too. Else a new
   broadcast would have all rows rewritten once for each of its channels. */
static void note_others(const Tables *tables, const int32_t *puts, int32_t count, const int64_t *row, int64_t at) {
  for (int32_t k = 1; k < count; k++) {
    int32_t first = 0;
    while (tables->looks[puts[first]].part != tables->looks[puts[k]].part) first++;
    if (first == k) answer(tables, tables->looks + puts[k], row, at, tables->words);
  }
}

/* Write the row after a move; return whether all answers for it are known. */
INLINE int make(const Tables *tables, int32_t number, const int64_t *before, int64_t at, int64_t *row, int64_t words) {
  const Move *move = tables->moves + number;
  for (int64_t word = 0; word < words; word++) row[word] = before[word] + tables->deltas[number * words + word];
  for (int32_t k = 0; k < move->puts; k++) {
    const Look *look = tables->looks + tables->puts[move->put + k];
    int64_t lacked = tables->lacking->count, value = answer(tables, look, row, at, words);
    if (tables->lacking->count > lacked) {
      note_others(tables, tables->puts + move->put + k, move->puts - k, row, at);
      return 0;
    }
    int64_t *word = row + (words == 1 ? 0 : look->word);
    *word = (*word & ~(look->mask << look->shift)) | value << look->shift;
  }
  return 1;
}

static void follow_further(const Tables *tables, Steps *steps, const Origin *from, const int64_t *before, int32_t list);

/* Take every move of a list, and look further until each is done. `row` is room for one row. */
INLINE void follow(const Tables *restrict tables, Steps *restrict steps, Origin from, const int64_t *before,
                   int32_t list, int64_t *restrict row, int64_t words) {
  for (int32_t number = list, end = list + tables->moves[list].run; number < end; number++) {
    const Move *move = tables->moves + number;
    if (!make(tables, number, before, from.at, row, words)) continue;
    if (move->then) {
      int32_t next = list_of(tables, tables->looks + move->then, row, from.at, words);
      if (next) follow_further(tables, steps, &from, row, next);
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
}

static void follow_further(const Tables *tables, Steps *steps, const Origin *from, const int64_t *before, int32_t list) {
  int64_t row[tables->words];
  BY_WIDTH(tables->words, follow, tables, steps, *from, before, list, row);
}

/* Take the lists of moves that the sources offer in a state. Most are only counted, where `asleep` is given. */
INLINE void take(const Tables *restrict tables, Steps *restrict steps, Origin from, const int32_t *lists,
                 int64_t sources, const _Bool *asleep, int64_t *after, int64_t words) {
  _Bool is_busy = 0;
  for (from.source = 0; from.source < sources; from.source++) {
    int32_t list = lists[from.source];
    if (!list) continue;
    from.sleeps = asleep && asleep[from.source];
    if (asleep && tables->moves[list].is_skipped[from.sleeps]) {
      steps->skipped[list] += from.counts;
      is_busy |= !tables->moves[list].is_skipped[0];
    } else {
      follow(tables, steps, from, from.row, list, after, words);
    }
  }
  if (is_busy) steps->busy[from.at] = 1;
}

INLINE void expand(const Tables *restrict tables, Steps *restrict steps, const int64_t *rows, int64_t count,
                   const int64_t *looks, int64_t sources, const uint16_t *by, const _Bool *sleeps, int64_t words) {
  int64_t after[words];
  int32_t lists[sources + 1];
  for (int64_t at = 0; at < count; at++) {
    const int64_t *row = rows + at * words, written = steps->count;
    const _Bool *asleep = by ? sleeps + by[at] * sources : 0;
    for (int64_t source = 0; source < sources; source++)
      lists[source] = list_of(tables, tables->looks + looks[source], row, at, words);
    take(tables, steps, (Origin){.row = row, .at = at, .counts = 1}, lists, sources, asleep, after, words);
    if (__builtin_expect(tables->lacking->rows[at], 0)) {
      if (by) take(tables, steps, (Origin){.row = row, .at = at, .counts = -1}, lists, sources, asleep, after, words);
      steps->count = written;
    }
  }
}

/* Write all steps that some sources, each given by its look, offer in some states; none of a state that lacks answers.

   `sleeps` has a line for each way to find a state, which is `by` for each of these, and there whether each source
   sleeps. `by` is null if no step is skipped. */
void everyway_steps(const Tables *tables, const int64_t *rows, int64_t count, Steps *steps, const int64_t *looks,
                    int64_t sources, const uint16_t *by, const _Bool *sleeps) {
  BY_WIDTH(tables->words, expand, tables, steps, rows, count, looks, sources, by, sleeps);
}

/* Symmetry. */

/* What becomes of a part when two nodes swap names: the look that tells its new value, and the part that gets it. */
typedef struct {
  int64_t look, to;
} Swap;

INLINE void swap(const Tables *tables, const Swap *swaps, int64_t parts, const int64_t *row, int64_t at, int64_t *after) {
  for (int64_t word = 0; word < tables->words; word++) after[word] = 0;
  for (int64_t part = 0; part < parts; part++) {
    const Look *to = tables->looks + swaps[swaps[part].to].look;
    after[to->word] |= (int64_t)answer(tables, tables->looks + swaps[part].look, row, at, tables->words) << to->shift;
  }
}

/* Sort the nodes of each row by their keys, in place, by swapping neighbours. Write where two with equal keys differ.

   `swaps` has a line for each node and the next one, with looks of 0 if they may not swap. A row that lacks an answer
   is left half sorted, and so are its keys. */
void everyway_sort(const Tables *tables, int64_t *rows, int64_t count, int64_t *keys, int64_t nodes, const Swap *swaps,
                   int64_t parts, _Bool *is_tied) {
  int64_t words = tables->words, after[words];
  for (int64_t at = 0; at < count; at++) {
    int64_t *row = rows + at * words, *key = keys + at * nodes;
    const _Bool *lacks = tables->lacking->rows + at;
    for (int64_t sorted = 1; sorted < nodes && !*lacks; sorted++)
      for (int64_t k = sorted - 1; k >= 0 && swaps[k * parts].look && key[k] > key[k + 1]; k--) {
        swap(tables, swaps + k * parts, parts, row, at, after);
        if (*lacks) break;
        int64_t greater = key[k];
        key[k] = key[k + 1], key[k + 1] = greater;
        copy(row, after, words);
      }
    if (*lacks) continue;
    for (int64_t k = 0; k + 1 < nodes; k++)
      if (swaps[k * parts].look && key[k] == key[k + 1]) {
        swap(tables, swaps + k * parts, parts, row, at, after);
        is_tied[at] |= !is_equal(row, after, words);
      }
  }
}

/* What properties see. */

/* What is seen of a part of some rows. */
typedef struct {
  const int64_t *rows;
  int64_t words, word, shift, mask;
  int64_t column, left; /* Where it goes in a key. */
  const int64_t *codes; /* What is seen of each value, as a number; -1 if that is not known yet. */
} Sight;

/* Write a key for each state or step, equal for those that look alike, and which sights lack a code. */
void everyway_keys(const Sight *sights, int64_t seen, int64_t *restrict keys, int64_t count, int64_t columns,
                   _Bool *lacks) {
  for (int64_t k = 0; k < seen; k++) {
    Sight sight = sights[k];
    int64_t all = 0;
    for (int64_t at = 0; at < count; at++) {
      int64_t code = sight.codes[sight.rows[at * sight.words + sight.word] >> sight.shift & sight.mask];
      keys[at * columns + sight.column] |= (uint64_t)code << sight.left;
      all |= code;
    }
    lacks[k] = all < 0;
  }
}

/* Searches on several processes. */

/* Write the positions of some rows in the order of their owners, and into `ends`, all 0, where those of each end.

   `hashes` has a hash for each value of each byte of a row; `owners` is room for the owner of each row. */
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

   `facts` has `columns` hashes for each state, 0 for none. `counts` is a table of `mask + 1` saturating counters without
   keys, so a collision only makes a state look less rare. */
void everyway_count_pairs(const uint64_t *facts, int64_t states, int64_t columns, uint8_t *counts, int64_t mask,
                          int64_t *rarest) {
  for (int64_t state = 0; state < states; state++, facts += columns) {
    uint64_t own[MAX_FACTS] = {1}; /* A fact that is always true, so that single facts count as pairs too. */
    int size = 1, least = UINT8_MAX;
    for (int64_t at = 0; at < columns && size < MAX_FACTS; at++)
      if (facts[at]) own[size++] = facts[at];
    for (int i = 1; i < size; i++)
      for (int j = 0; j < i; j++) {
        uint64_t key = own[i] + own[j];
        key ^= key >> 31, key *= 0x9E3779B97F4A7C15u, key ^= key >> 29;
        uint8_t *count = counts + (key & mask);
        if (*count < least) least = *count;
        *count += *count < UINT8_MAX;
      }
    rarest[state] = least;
  }
}
