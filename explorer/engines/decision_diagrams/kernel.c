/* Multi-valued decision diagrams (MDDs) and saturation (Ciardo, Luettgen and Siminiceanu, TACAS 2001).

   mdd.py is the Python interface. Like the table engine's kernel, this is a plain library without Python's headers.

   A set is a quasi-reduced MDD: every path visits every level, from 0 at the top. A node is a list of pairs
   (value, child), sorted by value. EMPTY is the empty set, and FULL the terminal below the last level.

   A relation is a trie that skips the levels it does not touch. A relation node is the list
   (level, skip, from, to, next, from, to, next, ...), sorted by (from, to). `skip` holds the steps that leave this
   level alone. If `from` is ANY, `to` is the number of an operation: a function of the value that Python evaluates on
   demand. EMPTY has no steps, and IDENTITY changes nothing.

   Saturation learns the relation as it goes. A probe is a relation that contains one entry with a PROBE bit in `to`:
   where all its other entries are enabled, Python is given the value at that entry, and may add events and further
   probes. A node is finished only after every probe within its levels has been answered. So an event that is added
   later is disabled in all finished nodes, and the cached results stay valid. */

#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

typedef uint32_t u32;
typedef uint64_t u64;

#define EMPTY 0u
#define FULL 1u
#define IDENTITY 1u
#define ANY 0xFFFFFFFFu
#define MISSING 0xFFFFFFFFu
#define PROBE 0x80000000u
#define MAX_LISTS (1u << 28) /* The cache packs the number of a list and a tag into 32 bits. */
#define WORK_PER_CALL 64 /* A call to Python takes about as long as this many operations on nodes. */

enum Request { APPLY, EXPAND, POLL };
enum Learned { EVENTS, PROBES };
enum Change { IGNORED, COUNTS };
enum Tag { UNION = 1, INTERSECTION, DIFFERENCE, IMAGE, FIRE, SATURATE, PREIMAGE, FIRE_BACK, SATURATE_BACK, DISABLED,
           SATISFIABLE, PROBED, MERGE };

/* The checksum of this file, by which a stale library is detected. */
int64_t everyway_source(void) { return SOURCE; }

typedef struct { u32 *items; u64 count, capacity; } Vector;
typedef struct { u32 start, size, next, hash; } List;

/* Interned lists of numbers: equal lists have equal numbers. 0 is the empty list, and 1 is reserved. */
typedef struct {
  Vector words;
  List *lists;
  u32 *buckets;
  u64 count, capacity, live, free;
} Store;

typedef struct { u64 key; u32 value, is_used; } Pair;
typedef struct { Pair *pairs; u64 count, capacity; } Map;
typedef struct { u32 a, b, c, result; } Cached;
typedef struct { u32 value, child, version, is_queued; } Slot;

/* The node under construction. At most one is at each level. */
typedef struct {
  Vector places; /* For each value its slot plus 1, or 0. */
  Vector slots, queue;
  u32 held[2]; /* Operands that garbage collection must keep. */
  u32 has_learned[2]; /* Whether any event, and any probe, begins at this level. */
  u32 backward; /* The relation of a backward saturation, from this level down. */
} Level;

/* mdd.py mirrors the fields up to and including `nodes`. */
typedef struct {
  int64_t reply;       /* The callback's result. It stays negative if the callback fails, which stops the operation. */
  int64_t is_stopped;  /* Operations return subsets of their results and cache nothing. */
  int64_t is_exhausted; /* An allocation failed. */
  int64_t work, work_per_poll, bytes, max_cache_bytes;
  Store nodes;
  Store relations, arcs;
  Map applied, stepped, learned, answered;
  Cached *cache;
  u64 cache_size, cache_writes;
  Vector stack;
  Level *levels;
  u32 depth, backward;
  const uint8_t *changes;
  int64_t next_poll;
  void (*callback)(int64_t request, int64_t a, int64_t b);
  jmp_buf *on_failure;
} Manager;

/* Memory. */

static void fail(Manager *m) {
  m->is_exhausted = 1;
  longjmp(*m->on_failure, 1);
}

static void *resize(Manager *m, void *block, u64 old_bytes, u64 bytes) {
  void *resized = block ? realloc(block, bytes) : calloc(bytes, 1);
  if (!resized) fail(m);
  m->bytes += (int64_t)bytes - (int64_t)old_bytes;
  return resized;
}

static void release(Manager *m, void *block, u64 bytes) {
  free(block);
  m->bytes -= bytes;
}

static inline void reserve(Manager *m, Vector *vector, u64 count) {
  if (count <= vector->capacity) return;
  u64 capacity = count + count / 2 + 16;
  vector->items = resize(m, vector->items, 4 * vector->capacity, 4 * capacity);
  vector->capacity = capacity;
}

static inline void push(Manager *m, Vector *vector, u32 item) {
  reserve(m, vector, vector->count + 1);
  vector->items[vector->count++] = item;
}

static inline void push_pair(Manager *m, u32 first, u32 second) {
  push(m, &m->stack, first);
  push(m, &m->stack, second);
}

static inline u64 mix(u64 hash) {
  hash *= 0x9E3779B97F4A7C15u;
  return hash ^ hash >> 32;
}

/* Interned lists. */

static inline u32 size_of(const Store *store, u32 list) { return store->lists[list].size; }

/* The pointer is valid until the next list is added or garbage is collected. */
static inline const u32 *items_of(const Store *store, u32 list) {
  return store->words.items + store->lists[list].start;
}

static void fill_buckets(Store *store) {
  memset(store->buckets, 0, 4 * store->capacity);
  for (u32 number = 2; number < store->count; number++) {
    List *list = store->lists + number;
    if (!list->size) continue;
    u32 *bucket = store->buckets + (list->hash & (store->capacity - 1));
    list->next = *bucket;
    *bucket = number;
  }
}

static void grow_store(Manager *m, Store *store) {
  u64 capacity = store->capacity ? 2 * store->capacity : 256;
  if (capacity > MAX_LISTS) fail(m);
  store->lists = resize(m, store->lists, sizeof(List) * store->capacity, sizeof(List) * capacity);
  store->buckets = resize(m, store->buckets, 4 * store->capacity, 4 * capacity);
  store->capacity = capacity;
  fill_buckets(store);
}

/* Pop the stack down to `base`, and return the number of the list that was there. */
static u32 intern(Manager *m, Store *store, u64 base) {
  const u32 *items = m->stack.items + base;
  u64 size = m->stack.count - base, hash = size;
  m->stack.count = base;
  if (!size) return EMPTY;
  m->work += size / 16;
  for (u64 i = 0; i + 1 < size; i += 2) hash = mix(hash ^ ((u64)items[i] << 32 | items[i + 1]));
  hash = (u32)mix(hash ^ items[size - 1]);
  for (u32 number = store->buckets[hash & (store->capacity - 1)]; number; number = store->lists[number].next) {
    const List *list = store->lists + number;
    if (list->hash == hash && list->size == size && !memcmp(items_of(store, number), items, 4 * size)) return number;
  }
  if (store->words.count + size > UINT32_MAX) fail(m);
  reserve(m, &store->words, store->words.count + size);
  if (!store->free && store->count == store->capacity) grow_store(m, store);
  u32 number = store->free ? store->free : store->count++;
  if (store->free) store->free = store->lists[number].next;
  u32 *bucket = store->buckets + (hash & (store->capacity - 1));
  store->lists[number] = (List){store->words.count, size, *bucket, hash};
  memcpy(store->words.items + store->words.count, items, 4 * size);
  store->words.count += size;
  store->live++;
  return *bucket = number;
}

/* Hash maps from two numbers to one. */

static inline Pair *find_pair(const Map *map, u64 key) {
  for (u64 at = mix(mix(key));; at++) {
    Pair *pair = map->pairs + (at & (map->capacity - 1));
    if (!pair->is_used || pair->key == key) return pair;
  }
}

static inline u32 get(const Map *map, u32 a, u32 b) {
  const Pair *pair = find_pair(map, (u64)a << 32 | b);
  return pair->is_used ? pair->value : MISSING;
}

static void grow_map(Manager *m, Map *map) {
  Map grown = {0, map->count, map->capacity ? 2 * map->capacity : 256};
  grown.pairs = resize(m, 0, 0, sizeof(Pair) * grown.capacity);
  for (u64 i = 0; i < map->capacity; i++)
    if (map->pairs[i].is_used) *find_pair(&grown, map->pairs[i].key) = map->pairs[i];
  release(m, map->pairs, sizeof(Pair) * map->capacity);
  *map = grown;
}

static u32 put(Manager *m, Map *map, u32 a, u32 b, u32 value) {
  if (3 * map->count > 2 * map->capacity) grow_map(m, map);
  Pair *pair = find_pair(map, (u64)a << 32 | b);
  map->count += !pair->is_used;
  *pair = (Pair){(u64)a << 32 | b, value, 1};
  return value;
}

/* The operation cache. It is direct-mapped, so a new result evicts an old one. */

static inline Cached *cache_entry(const Manager *m, u32 a, u32 b, u32 tagged) {
  return m->cache + (mix(mix((u64)a << 32 | b) + tagged) & (m->cache_size - 1));
}

static inline u32 recall(const Manager *m, enum Tag tag, u32 a, u32 b, u32 c) {
  const Cached *entry = cache_entry(m, a, b, c << 4 | tag);
  return entry->a == a && entry->b == b && entry->c == (c << 4 | tag) ? entry->result : MISSING;
}

static void resize_cache(Manager *m, u64 size) {
  Cached *old = m->cache;
  u64 old_size = m->cache_size;
  m->cache = resize(m, 0, 0, sizeof(Cached) * size);
  m->cache_size = size;
  for (u64 i = 0; i < old_size; i++)
    if (old[i].c) *cache_entry(m, old[i].a, old[i].b, old[i].c) = old[i];
  release(m, old, sizeof(Cached) * old_size);
}

static inline u32 remember(Manager *m, enum Tag tag, u32 a, u32 b, u32 c, u32 result) {
  if (m->is_stopped) return result;
  if (++m->cache_writes > m->cache_size && 2 * sizeof(Cached) * m->cache_size <= (u64)m->max_cache_bytes)
    resize_cache(m, 2 * m->cache_size);
  *cache_entry(m, a, b, c << 4 | tag) = (Cached){a, b, c << 4 | tag, result};
  return result;
}

/* Calls to Python. */

static int64_t call(Manager *m, enum Request request, int64_t a, int64_t b) {
  if (m->is_stopped) return -1;
  m->reply = -1;
  m->work += WORK_PER_CALL;
  m->callback(request, a, b);
  m->is_stopped = m->reply < 0;
  return m->reply;
}

/* Count a unit of work, and return whether to stop. Garbage may be collected here: every node that the callers still
   need must be below a root, a slot or a held operand. */
static inline int must_stop(Manager *m) {
  if (++m->work >= m->next_poll) {
    call(m, POLL, 0, 0);
    m->next_poll = m->work + m->work_per_poll;
  }
  return m->is_stopped;
}

/* Set operations. */

static inline u32 edge_count(const Manager *m, u32 node) { return size_of(&m->nodes, node) / 2; }
static inline u32 value_at(const Manager *m, u32 node, u32 i) { return items_of(&m->nodes, node)[2 * i]; }
static inline u32 child_at(const Manager *m, u32 node, u32 i) { return items_of(&m->nodes, node)[2 * i + 1]; }

static u32 child_for(const Manager *m, u32 node, u32 value) {
  u32 low = 0, high = edge_count(m, node);
  while (low < high) {
    u32 middle = (low + high) / 2;
    if (value_at(m, node, middle) < value) low = middle + 1;
    else high = middle;
  }
  return low < edge_count(m, node) && value_at(m, node, low) == value ? child_at(m, node, low) : EMPTY;
}

/* Combine two sets that are equal, or of which one is empty. */
static inline u32 combine_trivially(enum Tag tag, u32 a, u32 b) {
  return tag == UNION ? a | b : a == b ? (tag == DIFFERENCE ? EMPTY : a) : tag == DIFFERENCE ? a : EMPTY;
}

/* Return the union, intersection or difference. It always runs to its end. */
static u32 combine(Manager *m, enum Tag tag, u32 a, u32 b) {
  if (a == b || !a || !b) return combine_trivially(tag, a, b);
  if (a > b && tag != DIFFERENCE) return combine(m, tag, b, a);
  u32 result = recall(m, tag, a, b, 0);
  if (result != MISSING) return result;
  m->work++;
  u64 base = m->stack.count;
  int is_a = 1, is_b = 1; /* The result is often an operand, and then need not be looked up. */
  for (u32 i = 0, j = 0, a_count = edge_count(m, a), b_count = edge_count(m, b); i < a_count || j < b_count;) {
    u32 x = i < a_count ? value_at(m, a, i) : ANY, y = j < b_count ? value_at(m, b, j) : ANY;
    u32 one = x <= y ? child_at(m, a, i++) : EMPTY, other = y <= x ? child_at(m, b, j++) : EMPTY;
    u32 child = one && other && one != other ? combine(m, tag, one, other) : combine_trivially(tag, one, other);
    is_a &= child == one, is_b &= child == other;
    if (child) push_pair(m, x < y ? x : y, child);
  }
  result = is_a ? a : is_b ? b : intern(m, &m->nodes, base);
  m->stack.count = base;
  int64_t is_stopped = m->is_stopped;
  m->is_stopped = 0; /* The result is exact, and without the cache the callers would take exponential time. */
  remember(m, tag, a, b, 0, result);
  m->is_stopped = is_stopped;
  return result;
}

static u32 from_rows(Manager *m, const u32 *rows, u64 count, u32 level) {
  if (level == m->depth) return FULL;
  u64 base = m->stack.count;
  for (u64 first = 0, end = 0; first < count; first = end) {
    u32 value = rows[first * m->depth + level];
    while (end < count && rows[end * m->depth + level] == value) end++;
    push_pair(m, value, from_rows(m, rows + first * m->depth, end - first, level + 1));
  }
  return intern(m, &m->nodes, base);
}

/* Nodes under construction. */

static inline Slot *slot_at(const Level *level, u32 i) { return (Slot *)level->slots.items + i; }
static inline u32 slot_count(const Level *level) { return level->slots.count / 4; }

static inline Slot *slot_for(const Level *level, u32 value) {
  u32 place = value < level->places.count ? level->places.items[value] : 0;
  return place ? slot_at(level, place - 1) : 0;
}

/* Unite a set with the child of a value, and queue the value if its child grows. */
static void add(Manager *m, u32 at, u32 value, u32 child) {
  if (!child) return;
  Level *level = m->levels + at;
  while (level->places.count <= value) push(m, &level->places, 0);
  if (!level->places.items[value]) {
    reserve(m, &level->slots, level->slots.count + 4);
    *slot_at(level, slot_count(level)) = (Slot){value, EMPTY, 0, 0};
    level->slots.count += 4;
    level->places.items[value] = slot_count(level);
  }
  Slot *slot = slot_for(level, value);
  u32 united = combine(m, UNION, slot->child, child);
  if (united == slot->child) return;
  slot->child = united;
  slot->version++;
  if (!slot->is_queued) push(m, &level->queue, value);
  slot->is_queued = 1;
}

static int compare_pairs(const void *one, const void *other) {
  const u32 *a = one, *b = other;
  return a[0] != b[0] ? (a[0] > b[0]) - (a[0] < b[0]) : (a[1] > b[1]) - (a[1] < b[1]);
}

/* Sort the pairs on the stack above `base` by their first numbers. */
static void sort_pairs(Manager *m, u64 base) {
  u64 count = (m->stack.count - base) / 2;
  if (count < 2) return;
  u32 *pairs = m->stack.items + base;
  if (count > 32) {
    qsort(pairs, count, 8, compare_pairs);
    return;
  }
  for (u64 i = 1; i < count; i++) {
    u32 first = pairs[2 * i], second = pairs[2 * i + 1];
    u64 j = i;
    for (; j && pairs[2 * j - 2] > first; j--) pairs[2 * j] = pairs[2 * j - 2], pairs[2 * j + 1] = pairs[2 * j - 1];
    pairs[2 * j] = first, pairs[2 * j + 1] = second;
  }
}

/* Return the node that was built at a level. `likely` is a node that it may well equal, or EMPTY. */
static u32 finish(Manager *m, u32 at, u32 likely) {
  Level *level = m->levels + at;
  u64 base = m->stack.count;
  for (u32 i = 0; i < slot_count(level); i++) {
    const Slot *slot = slot_at(level, i);
    push_pair(m, slot->value, slot->child);
    level->places.items[slot->value] = 0;
  }
  level->slots.count = level->queue.count = level->held[0] = level->held[1] = 0;
  sort_pairs(m, base);
  u64 size = m->stack.count - base;
  if (size != size_of(&m->nodes, likely) || memcmp(m->stack.items + base, items_of(&m->nodes, likely), 4 * size))
    return intern(m, &m->nodes, base);
  m->stack.count = base;
  return likely;
}

/* Relations. */

static inline u32 top_of(const Manager *m, u32 relation) {
  return relation <= IDENTITY ? m->depth : items_of(&m->relations, relation)[0];
}

/* Return the steps of a relation that leave a level alone. The relation must not begin above that level. */
static inline u32 below(const Manager *m, u32 relation, u32 level) {
  return top_of(m, relation) == level ? items_of(&m->relations, relation)[1] : relation;
}

static inline u32 entry_count(const Manager *m, u32 relation, u32 level) {
  return top_of(m, relation) == level ? size_of(&m->relations, relation) / 3 : 0;
}

static inline const u32 *entry_at(const Manager *m, u32 relation, u32 i) {
  return items_of(&m->relations, relation) + 2 + 3 * i;
}

static u32 merge(Manager *m, u32 a, u32 b) {
  if (a == b || !a || !b) return a | b;
  u32 result = recall(m, MERGE, a, b, 0);
  if (result != MISSING) return result;
  u32 level = top_of(m, a) < top_of(m, b) ? top_of(m, a) : top_of(m, b);
  u32 a_count = entry_count(m, a, level), b_count = entry_count(m, b, level);
  u64 base = m->stack.count;
  push_pair(m, level, merge(m, below(m, a, level), below(m, b, level)));
  for (u32 i = 0, j = 0; i < a_count || j < b_count;) {
    int order = i == a_count ? 1 : j == b_count ? -1 : compare_pairs(entry_at(m, a, i), entry_at(m, b, j));
    const u32 *entry = order <= 0 ? entry_at(m, a, i) : entry_at(m, b, j);
    push_pair(m, entry[0], entry[1]);
    u32 one = order <= 0 ? entry_at(m, a, i++)[2] : EMPTY, other = order >= 0 ? entry_at(m, b, j++)[2] : EMPTY;
    push(m, &m->stack, merge(m, one, other));
  }
  return remember(m, MERGE, a, b, 0, intern(m, &m->relations, base));
}

static u32 merge_all(Manager *m, const u32 *relations, u64 count) {
  if (count < 2) return count ? relations[0] : EMPTY;
  u32 first = merge_all(m, relations, count / 2);
  return merge(m, first, merge_all(m, relations + count / 2, count - count / 2));
}

/* Push the pairs (result, next) of an operation on a value. The reply is 0 for no result, an odd number for the one
   result reply / 2, or twice the number of a list of results. */
static void push_results(Manager *m, u32 operation, u32 value, u32 next) {
  int64_t reply = get(&m->applied, operation, value);
  if (reply == MISSING) {
    if ((reply = call(m, APPLY, operation, value)) < 0) return;
    put(m, &m->applied, operation, value, reply);
  }
  if (reply & 1) push_pair(m, reply / 2, next);
  else for (u32 i = 0; i < size_of(&m->arcs, reply / 2); i++) push_pair(m, items_of(&m->arcs, reply / 2)[i], next);
}

/* Return what a relation does to a value at a level, apart from skipping it: a list of (new value, next relation). */
static u32 arcs_of(Manager *m, u32 relation, u32 level, u32 value) {
  if (top_of(m, relation) != level) return EMPTY;
  u32 result = get(&m->stepped, relation, value), count = entry_count(m, relation, level);
  if (result != MISSING) return result;
  u64 base = m->stack.count;
  u32 low = 0;
  for (u32 high = count; low < high;) {
    u32 middle = (low + high) / 2;
    if (entry_at(m, relation, middle)[0] < value) low = middle + 1;
    else high = middle;
  }
  for (; low < count && entry_at(m, relation, low)[0] == value; low++)
    push_pair(m, entry_at(m, relation, low)[1], entry_at(m, relation, low)[2]);
  for (u32 i = count; i-- && entry_at(m, relation, i)[0] == ANY;) {
    const u32 *entry = entry_at(m, relation, i);
    if (entry[1] & PROBE) push_pair(m, entry[1], entry[2]);
    else push_results(m, entry[1], value, entry[2]);
  }
  sort_pairs(m, base);
  u64 end = base;
  for (u64 i = base; i < m->stack.count; i += 2) {
    u32 to = m->stack.items[i], next = m->stack.items[i + 1];
    if (end > base && m->stack.items[end - 2] == to) next = merge(m, m->stack.items[(end -= 2) + 1], next);
    m->stack.items[end++] = to;
    m->stack.items[end++] = next;
  }
  m->stack.count = end;
  result = intern(m, &m->arcs, base);
  return m->is_stopped ? EMPTY : put(m, &m->stepped, relation, value, result);
}

/* Run `body` for each arc, with its new value in `to` and its next relation in `next`. */
#define FOR_ARCS(relation, level, value, body)                                                       \
  for (u32 arcs = arcs_of(m, relation, level, value), k = 0; k < size_of(&m->arcs, arcs); k += 2) { \
    u32 to = items_of(&m->arcs, arcs)[k], next = items_of(&m->arcs, arcs)[k + 1];                    \
    (void)to;                                                                                        \
    body                                                                                             \
  }

/* Learning.

   Adding a chain to a relation copies the nodes on its path, which may have thousands of entries. So the learned
   relations are indexed by their top level and the value there, and each is kept in tiers like a log-structured merge
   tree: tier t is merged into the next one after every 2^(TIER_BITS * (t + 1)) chains. */

#define TIER_BITS 6
#define COUNT_TIER 7 /* The key of the number of chains. */

static inline u32 tier_key(enum Learned kind, u32 level, u32 tier) { return (2 * level + kind) << 3 | tier; }

static inline u32 learned(const Manager *m, enum Learned kind, u32 level, u32 value, u32 tier) {
  u32 found = get(&m->learned, tier_key(kind, level, tier), value);
  return found == MISSING ? 0 : found;
}

/* Run `body` for each learned `relation` that may apply to a value. Chains that are learned meanwhile only move others
   to higher tiers, so none is missed. */
#define FOR_LEARNED(kind, level, value, body)                                                                      \
  for (u32 is_any = 0, from = value; is_any < 2 && m->levels[level].has_learned[kind]; is_any++, from = ANY)       \
    for (u32 tier = 0; (u64)learned(m, kind, level, from, COUNT_TIER) >> TIER_BITS * tier; tier++) {               \
      u32 relation = learned(m, kind, level, from, tier);                                                          \
      body                                                                                                         \
    }

static u32 learn(Manager *m, enum Learned kind, u32 relation) {
  u32 level = top_of(m, relation), value = entry_at(m, relation, 0)[0];
  u32 count = learned(m, kind, level, value, COUNT_TIER) + 1;
  put(m, &m->learned, tier_key(kind, level, COUNT_TIER), value, count);
  m->levels[level].has_learned[kind] = 1;
  for (u32 tier = 0; relation; tier++, count >>= TIER_BITS) {
    u32 merged = merge(m, learned(m, kind, level, value, tier), relation);
    relation = count % (1 << TIER_BITS) ? EMPTY : merged;
    put(m, &m->learned, tier_key(kind, level, tier), value, relation ? EMPTY : merged);
  }
  return 0;
}

static u32 is_satisfiable(Manager *m, u32 node, u32 level, u32 relation) {
  if (relation <= IDENTITY) return relation;
  u32 result = recall(m, SATISFIABLE, node, relation, 0);
  if (result != MISSING) return result;
  if (must_stop(m)) return 0;
  result = 0;
  for (u32 i = 0; i < edge_count(m, node) && !result; i++) {
    u32 child = child_at(m, node, i);
    result = is_satisfiable(m, child, level + 1, below(m, relation, level));
    FOR_ARCS(relation, level, value_at(m, node, i), result = result || is_satisfiable(m, child, level + 1, next);)
  }
  return remember(m, SATISFIABLE, node, relation, 0, result);
}

static void probe(Manager *m, u32 node, u32 level, u32 probes);

static void probe_edge(Manager *m, u32 level, u32 value, u32 child, u32 probes) {
  FOR_ARCS(probes, level, value, {
    if (!(to & PROBE)) probe(m, child, level + 1, next);
    else if (get(&m->answered, to, value) == MISSING && is_satisfiable(m, child, level + 1, next) &&
             call(m, EXPAND, to ^ PROBE, value) >= 0)
      put(m, &m->answered, to, value, 1);
  })
}

static void probe(Manager *m, u32 node, u32 level, u32 probes) {
  if (!probes || recall(m, PROBED, node, probes, 0) != MISSING || must_stop(m)) return;
  for (u32 i = 0; i < edge_count(m, node); i++) {
    probe_edge(m, level, value_at(m, node, i), child_at(m, node, i), probes);
    probe(m, child_at(m, node, i), level + 1, below(m, probes, level));
  }
  remember(m, PROBED, node, probes, 0, 0);
}

/* Images and forward saturation. */

static u32 image(Manager *m, enum Tag tag, u32 node, u32 level, u32 relation);

/* Finish the node at a level, after firing all events that begin there until nothing changes. */
static u32 finish_saturated(Manager *m, u32 at, u32 likely) {
  Level *level = m->levels + at;
  for (u64 head = 0; head < level->queue.count && !must_stop(m); head++) {
    u32 value = level->queue.items[head], child = level->held[0] = slot_for(level, value)->child;
    slot_for(level, value)->is_queued = 0;
    for (u64 answered = -1; answered != m->answered.count;) {
      answered = m->answered.count;
      FOR_LEARNED(PROBES, at, value, probe_edge(m, at, value, child, relation);)
    }
    FOR_LEARNED(EVENTS, at, value, FOR_ARCS(relation, at, value, add(m, at, to, image(m, FIRE, child, at + 1, next));))
  }
  return finish(m, at, likely);
}

/* Return the successors of a set. With FIRE the set must be saturated, and so is the result. */
static u32 image(Manager *m, enum Tag tag, u32 node, u32 level, u32 relation) {
  if (relation <= IDENTITY) return relation ? node : EMPTY;
  u32 result = recall(m, tag, node, relation, 0), skip = below(m, relation, level);
  if (result != MISSING) return result;
  if (must_stop(m)) return EMPTY;
  for (u32 i = 0; i < edge_count(m, node); i++) {
    u32 value = value_at(m, node, i), child = child_at(m, node, i);
    if (skip) add(m, level, value, image(m, tag, child, level + 1, skip));
    FOR_ARCS(relation, level, value, add(m, level, to, image(m, tag, child, level + 1, next));)
  }
  return remember(m, tag, node, relation, 0, tag == FIRE ? finish_saturated(m, level, node) : finish(m, level, node));
}

static u32 saturate(Manager *m, u32 node, u32 level) {
  if (node <= FULL || m->is_stopped) return node;
  u32 result = recall(m, SATURATE, node, 0, 0);
  if (result != MISSING) return result;
  for (u32 i = 0; i < edge_count(m, node); i++) {
    u32 child = saturate(m, child_at(m, node, i), level + 1);
    add(m, level, value_at(m, node, i), child);
  }
  return remember(m, SATURATE, node, 0, 0, finish_saturated(m, level, node));
}

/* Preimages and backward saturation, both within a constraint (Zhao and Ciardo, ATVA 2009). */

static u32 preimage(Manager *m, enum Tag tag, u32 within, u32 target, u32 level, u32 relation);

/* Finish the node at a level, after firing backwards all events that begin there until nothing changes. */
static u32 finish_saturated_back(Manager *m, u32 within, u32 at) {
  Level *level = m->levels + at;
  if (!slot_count(level)) return finish(m, at, EMPTY);
  u64 base = m->stack.count;
  /* Each arc as (edge, new value, next relation, the version of the target that it was last fired on). Most steps lead
     to greater values, so these come first. */
  for (u32 i = edge_count(m, within); i--;)
    FOR_ARCS(level->backward, at, value_at(m, within, i), push_pair(m, i, to); push_pair(m, next, 0);)
  for (int has_fired = 1; has_fired && !must_stop(m);) {
    has_fired = 0;
    for (u64 k = base; k < m->stack.count; k += 4) {
      u32 *arc = m->stack.items + k, value = value_at(m, within, arc[0]), allowed = child_at(m, within, arc[0]);
      const Slot *source = slot_for(level, value), *target = slot_for(level, arc[1]);
      if (!target || target->version == arc[3] || (source && source->child == allowed)) continue;
      arc[3] = target->version;
      has_fired = 1;
      add(m, at, value, preimage(m, FIRE_BACK, allowed, target->child, at + 1, arc[2]));
    }
  }
  m->stack.count = base;
  return finish(m, at, within);
}

/* Return the states of `within` that reach its subset `target` without leaving it. */
static u32 saturate_back(Manager *m, u32 within, u32 target, u32 level) {
  if (!target || target == within || m->levels[level].backward <= IDENTITY) return target;
  u32 result = recall(m, SATURATE_BACK, within, target, 0);
  if (result != MISSING) return result;
  m->levels[level].held[1] = target;
  for (u32 i = 0; i < edge_count(m, target) && !must_stop(m); i++) {
    u32 value = value_at(m, target, i);
    add(m, level, value, saturate_back(m, child_for(m, within, value), child_at(m, target, i), level + 1));
  }
  return remember(m, SATURATE_BACK, within, target, 0, finish_saturated_back(m, within, level));
}

/* Return the states of `within` that have a step into `target`. With FIRE_BACK the result is saturated. */
static u32 preimage(Manager *m, enum Tag tag, u32 within, u32 target, u32 level, u32 relation) {
  if (!relation || !target) return EMPTY;
  if (relation == IDENTITY) {
    u32 both = combine(m, INTERSECTION, within, target);
    return tag == FIRE_BACK ? saturate_back(m, within, both, level) : both;
  }
  u32 result = recall(m, tag, within, target, relation), skip = below(m, relation, level);
  if (result != MISSING) return result;
  if (must_stop(m)) return EMPTY;
  for (u32 i = 0; i < edge_count(m, within); i++) {
    u32 value = value_at(m, within, i), child = child_at(m, within, i);
    if (skip) add(m, level, value, preimage(m, tag, child, child_for(m, target, value), level + 1, skip));
    FOR_ARCS(relation, level, value,
             add(m, level, value, preimage(m, tag, child, child_for(m, target, to), level + 1, next));)
  }
  result = tag == FIRE_BACK ? finish_saturated_back(m, within, level) : finish(m, level, within);
  return remember(m, tag, within, target, relation, result);
}

/* Return the states that have no step. `mode` is twice the number of m->changes, plus 1 while the step has yet to change
   a level that COUNTS.

   Each arc filters what the earlier ones have left, which is soon little or nothing. */
static u32 disabled(Manager *m, u32 node, u32 level, u32 relation, u32 mode) {
  if (relation <= IDENTITY) return relation && !(mode & 1) ? EMPTY : node;
  u32 result = recall(m, DISABLED, node, relation, mode);
  if (result != MISSING) return result;
  if (must_stop(m)) return EMPTY;
  for (u32 i = 0; i < edge_count(m, node); i++) {
    u32 value = value_at(m, node, i), *rest = m->levels[level].held;
    *rest = disabled(m, child_at(m, node, i), level + 1, below(m, relation, level), mode);
    FOR_ARCS(relation, level, value, {
      if (!*rest) break;
      enum Change change = to == value ? IGNORED : m->changes[level];
      *rest = disabled(m, *rest, level + 1, next, change == COUNTS ? mode & ~1u : mode);
    })
    add(m, level, value, *rest);
  }
  return remember(m, DISABLED, node, relation, mode, finish(m, level, node));
}

/* Garbage collection and counting. */

static void mark(const Manager *m, u32 node, uint8_t *marks) {
  if (marks[node]) return;
  marks[node] = 1;
  for (u32 i = 0; i < edge_count(m, node); i++) mark(m, child_at(m, node, i), marks);
}

static int refers_to_garbage(const Cached *entry, const uint8_t *marks) {
  enum Tag tag = entry->c & 15;
  if (!tag || tag == MERGE) return 0;
  int has_two_sets = tag <= DIFFERENCE || tag == PREIMAGE || tag == FIRE_BACK || tag == SATURATE_BACK;
  return !marks[entry->a] || !marks[entry->result] || (has_two_sets && !marks[entry->b]);
}

/* Free the nodes that nothing refers to. The others keep their numbers, but their words move. */
static u32 collect(Manager *m, const u32 *roots, u64 count) {
  Store *nodes = &m->nodes;
  uint8_t *marks = resize(m, 0, 0, nodes->count);
  marks[EMPTY] = marks[FULL] = 1;
  for (u64 i = 0; i < count; i++) mark(m, roots[i], marks);
  for (const Level *level = m->levels; level < m->levels + m->depth; level++) {
    mark(m, level->held[0], marks);
    mark(m, level->held[1], marks);
    for (u32 i = 0; i < slot_count(level); i++) mark(m, slot_at(level, i)->child, marks);
  }
  Vector words = {0, 0, 16};
  for (u32 node = 2; node < nodes->count; node++) words.capacity += marks[node] ? size_of(nodes, node) : 0;
  words.items = resize(m, 0, 0, 4 * words.capacity);
  nodes->free = nodes->live = 0;
  for (u32 node = nodes->count; node-- > 2;) {
    List *list = nodes->lists + node;
    if (marks[node]) {
      memcpy(words.items + words.count, items_of(nodes, node), 4 * (u64)list->size);
      list->start = words.count;
      words.count += list->size;
      nodes->live++;
    } else {
      *list = (List){0, 0, nodes->free, 0};
      nodes->free = node;
    }
  }
  release(m, nodes->words.items, 4 * nodes->words.capacity);
  nodes->words = words;
  fill_buckets(nodes);
  for (Cached *entry = m->cache; entry < m->cache + m->cache_size; entry++)
    if (refers_to_garbage(entry, marks)) *entry = (Cached){0, 0, 0, 0};
  release(m, marks, nodes->count);
  return 0;
}

static double count_paths(const Manager *m, u32 node, double *counts) {
  if (node <= FULL) return node;
  if (!counts[node])
    for (u32 i = 0; i < edge_count(m, node); i++) counts[node] += count_paths(m, child_at(m, node, i), counts);
  return counts[node];
}

/* The interface. Every argument and result has 64 bits. After an allocation has failed, only everyway_free may be
   called. */

#define GUARDED(expression)                            \
  jmp_buf here, *outer = m->on_failure;                \
  volatile int64_t result = 0;                         \
  m->on_failure = &here;                               \
  if (!setjmp(here)) result = (expression);            \
  m->on_failure = outer;                               \
  return result

static u32 initialize(Manager *m) {
  m->levels = resize(m, 0, 0, sizeof(Level) * (m->depth + 1));
  Store *stores[] = {&m->nodes, &m->relations, &m->arcs};
  for (int i = 0; i < 3; i++) grow_store(m, stores[i]), stores[i]->count = 2, reserve(m, &stores[i]->words, 1);
  Map *maps[] = {&m->applied, &m->stepped, &m->learned, &m->answered};
  for (int i = 0; i < 4; i++) grow_map(m, maps[i]);
  reserve(m, &m->stack, 1);
  resize_cache(m, 1 << 12);
  return 0;
}

static int64_t try_to_initialize(Manager *m) { GUARDED(initialize(m)); }

Manager *everyway_new(int64_t depth, void (*callback)(int64_t, int64_t, int64_t)) {
  Manager *m = calloc(1, sizeof(Manager));
  if (!m) return 0;
  m->depth = depth;
  m->callback = callback;
  try_to_initialize(m);
  return m;
}

void everyway_free(Manager *m) {
  Store *stores[] = {&m->nodes, &m->relations, &m->arcs};
  for (int i = 0; i < 3; i++) free(stores[i]->words.items), free(stores[i]->lists), free(stores[i]->buckets);
  for (u32 i = 0; m->levels && i < m->depth; i++)
    free(m->levels[i].places.items), free(m->levels[i].slots.items), free(m->levels[i].queue.items);
  void *blocks[] = {m->applied.pairs, m->stepped.pairs, m->learned.pairs, m->answered.pairs,
                    m->cache,         m->stack.items,   m->levels,        m};
  for (int i = 0; i < 8; i++) free(blocks[i]);
}

static u32 intern_results(Manager *m, const u32 *values, u64 count) {
  for (u64 i = 0; i < count; i++) push(m, &m->stack, values[i]);
  return intern(m, &m->arcs, m->stack.count - count);
}

static u32 chain(Manager *m, const u32 *entries, u64 count) {
  u32 relation = IDENTITY;
  while (count--) {
    push_pair(m, entries[3 * count], EMPTY);
    push_pair(m, entries[3 * count + 1], entries[3 * count + 2]);
    push(m, &m->stack, relation);
    relation = intern(m, &m->relations, m->stack.count - 5);
  }
  return relation;
}

static u32 begin_saturate_back(Manager *m, u32 within, u32 target, u32 relation) {
  if (relation != m->backward) /* The keys of these results do not include the relation. */
    for (Cached *entry = m->cache; entry < m->cache + m->cache_size; entry++)
      if ((entry->c & 15) == FIRE_BACK || (entry->c & 15) == SATURATE_BACK) *entry = (Cached){0, 0, 0, 0};
  m->backward = relation;
  for (u32 level = 0; level < m->depth; level++) {
    m->levels[level].backward = relation;
    relation = below(m, relation, level);
  }
  return saturate_back(m, within, target, 0);
}

/* Return the number of a list of results, for the reply to APPLY. */
int64_t everyway_results(Manager *m, const u32 *values, int64_t count) { GUARDED(intern_results(m, values, count)); }

/* Return the relation of one event, given (level, from, to) for the levels that it touches, from the top. */
int64_t everyway_chain(Manager *m, const u32 *entries, int64_t count) { GUARDED(chain(m, entries, count)); }

/* Add a chain that touches some level to the events or probes of saturation. */
int64_t everyway_add(Manager *m, int64_t kind, int64_t relation) { GUARDED(learn(m, kind, relation)); }

int64_t everyway_merge(Manager *m, const u32 *relations, int64_t count) { GUARDED(merge_all(m, relations, count)); }

/* Return the set of some rows, which must be in lexicographic order. */
int64_t everyway_from_rows(Manager *m, const u32 *rows, int64_t count) { GUARDED(from_rows(m, rows, count, 0)); }

int64_t everyway_combine(Manager *m, int64_t tag, int64_t a, int64_t b) { GUARDED(combine(m, tag, a, b)); }

int64_t everyway_saturate(Manager *m, int64_t node) { GUARDED(saturate(m, node, 0)); }

int64_t everyway_image(Manager *m, int64_t node, int64_t relation) { GUARDED(image(m, IMAGE, node, 0, relation)); }

int64_t everyway_preimage(Manager *m, int64_t within, int64_t target, int64_t relation) {
  GUARDED(preimage(m, PREIMAGE, within, target, 0, relation));
}

int64_t everyway_saturate_back(Manager *m, int64_t within, int64_t target, int64_t relation) {
  GUARDED(begin_saturate_back(m, within, target, relation));
}

int64_t everyway_disabled(Manager *m, int64_t node, int64_t relation, const uint8_t *changes, int64_t mode) {
  m->changes = changes;
  GUARDED(disabled(m, node, 0, relation, mode));
}

int64_t everyway_collect(Manager *m, const u32 *roots, int64_t count) { GUARDED(collect(m, roots, count)); }

/* Return the number of states in a set, or in the largest node under construction if that is greater. */
int64_t everyway_estimate(const Manager *m, int64_t node) {
  double *counts = calloc(m->nodes.count, sizeof(double)), most = counts ? count_paths(m, node, counts) : 0;
  for (const Level *level = m->levels; counts && level < m->levels + m->depth; level++) {
    double sum = 0;
    for (u32 i = 0; i < slot_count(level); i++) sum += count_paths(m, slot_at(level, i)->child, counts);
    if (sum > most) most = sum;
  }
  free(counts);
  return most < 9e18 ? (int64_t)most : (int64_t)9e18;
}
