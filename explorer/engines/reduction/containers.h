/* Memory pools, vectors, hash maps, and the numbering of integer sequences.

   Every container starts zeroed and takes its memory from a pool, which frees everything at once. So any function can
   give up with `fail`, which returns to the entry point, and nothing leaks. */

typedef uint64_t Key;

/* How a call of the kernel ends. kernel.py has the same values. */
enum Status { FINISHED, NO_ANSWER, OUT_OF_MEMORY, INBOX_TOO_LONG };

/* What the pools of one search share. */
typedef struct {
  jmp_buf escape;
  int64_t bytes, max_bytes;
} Allocator;

typedef struct Block {
  struct Block *previous, *next;
  int64_t bytes, padding; /* the padding keeps the content aligned to 16 bytes */
} Block;

typedef struct {
  Allocator *allocator;
  Block *blocks;
  char *spare; /* the unused end of the newest chunk, from which small values are taken */
  size_t spare_bytes;
} Pool;

enum { CHUNK_BYTES = 1 << 16, FIRST_CAPACITY = 16 };

static _Noreturn void fail(Allocator *allocator, enum Status status) { longjmp(allocator->escape, status); }

/* Returns zeroed memory. */
static void *allocate(Pool *pool, size_t bytes) {
  Allocator *allocator = pool->allocator;
  bool is_allowed = allocator->bytes + (int64_t)bytes <= allocator->max_bytes;
  Block *block = is_allowed ? calloc(1, sizeof(Block) + bytes) : NULL;
  if (!block) fail(allocator, OUT_OF_MEMORY);
  block->bytes = bytes;
  block->next = pool->blocks;
  if (pool->blocks) pool->blocks->previous = block;
  pool->blocks = block;
  allocator->bytes += bytes;
  return block + 1;
}

static void release(Pool *pool, void *memory) {
  if (!memory) return;
  Block *block = (Block *)memory - 1;
  if (block->previous) block->previous->next = block->next;
  else pool->blocks = block->next;
  if (block->next) block->next->previous = block->previous;
  pool->allocator->bytes -= block->bytes;
  free(block);
}

static void release_all(Pool *pool) {
  while (pool->blocks) release(pool, pool->blocks + 1);
}

/* Returns zeroed memory that never moves, and lasts as long as the pool. */
static void *allocate_small(Pool *pool, size_t bytes) {
  bytes = (bytes + 7) / 8 * 8;
  if (!pool->spare || bytes > pool->spare_bytes) {
    pool->spare = allocate(pool, bytes + CHUNK_BYTES);
    pool->spare_bytes = bytes + CHUNK_BYTES;
  }
  void *memory = pool->spare;
  pool->spare += bytes;
  pool->spare_bytes -= bytes;
  return memory;
}

static void *keep(Pool *pool, const void *value, size_t bytes) {
  void *copy = allocate_small(pool, bytes);
  return bytes ? memcpy(copy, value, bytes) : copy;
}

/* Vectors. Their items move when they grow, so the value given to APPEND must not itself append to the vector. */

#define VECTOR(Type) struct { Type *items; int count, capacity; }
#define APPEND(pool, vector, value) \
  ((vector).items = with_room(pool, (vector).items, (vector).count, &(vector).capacity, sizeof *(vector).items), \
   (vector).items[(vector).count++] = (value))

static void *with_room(Pool *pool, void *items, int count, int *capacity, size_t item_bytes) {
  if (count < *capacity) return items;
  if (*capacity > INT32_MAX / 2) fail(pool->allocator, OUT_OF_MEMORY);
  int doubled = *capacity ? 2 * *capacity : FIRST_CAPACITY;
  void *larger = allocate(pool, doubled * item_bytes);
  if (count) memcpy(larger, items, count * item_bytes);
  release(pool, items);
  *capacity = doubled;
  return larger;
}

typedef VECTOR(int) List;
typedef struct { const int *items; int count; } Span;

static Span span_of(const List *list) { return (Span){list->items, list->count}; }

static int count_of(Span span, int value) {
  int count = 0;
  for (int i = 0; i < span.count; i++) count += span.items[i] == value;
  return count;
}

/* Hash maps from keys to integers, with linear probing. */

enum { NONE = -1 };

typedef struct { Key key; int value; bool is_used; } Entry;
typedef struct { Entry *entries; size_t count, capacity; } Map;

static Key pair(int first, int second) { return (Key)(uint32_t)first << 32 | (uint32_t)second; }
static int first_of(Key key) { return (int)(key >> 32); }
static int second_of(Key key) { return (int)(uint32_t)key; }

static Key mix(Key key) {
  key *= 0x9E3779B97F4A7C15u;
  return key ^ key >> 32;
}

/* Returns the entry of a key, or the unused entry where it belongs. */
static Entry *entry_of(const Map *map, Key key) {
  size_t mask = map->capacity - 1, slot = mix(key) & mask;
  while (map->entries[slot].is_used && map->entries[slot].key != key) slot = (slot + 1) & mask;
  return &map->entries[slot];
}

static int look_up(const Map *map, Key key) {
  if (!map->count) return NONE;
  const Entry *entry = entry_of(map, key);
  return entry->is_used ? entry->value : NONE;
}

/* Returns the value. */
static int store(Pool *pool, Map *map, Key key, int value) {
  if (2 * map->count >= map->capacity) {
    Map larger = {NULL, map->count, map->capacity ? 2 * map->capacity : FIRST_CAPACITY};
    larger.entries = allocate(pool, larger.capacity * sizeof(Entry));
    for (size_t slot = 0; slot < map->capacity; slot++)
      if (map->entries[slot].is_used) *entry_of(&larger, map->entries[slot].key) = map->entries[slot];
    release(pool, map->entries);
    *map = larger;
  }
  Entry *entry = entry_of(map, key);
  map->count += !entry->is_used;
  *entry = (Entry){key, value, true};
  return value;
}

/* A numbering gives each distinct sequence of integers a number, counting from 0. Its sequences never move. */

typedef struct {
  VECTOR(Span) values;
  Map by_hash;
} Numbering;

/* Returns the number of a sequence. If it is new, that is the former `values.count`. */
static int number_of(Pool *pool, Numbering *numbering, Span value) {
  size_t bytes = value.count * sizeof(int);
  Key hash = value.count;
  for (int i = 0; i < value.count; i++) hash = mix(hash + (uint32_t)value.items[i] + 1);
  for (;; hash++) { /* a sequence whose hash is taken by another gets the next free hash */
    int number = look_up(&numbering->by_hash, hash);
    if (number == NONE) break;
    Span known = numbering->values.items[number];
    if (known.count == value.count && (!bytes || !memcmp(known.items, value.items, bytes))) return number;
  }
  Span copy = {keep(pool, value.items, bytes), value.count};
  APPEND(pool, numbering->values, copy);
  return store(pool, &numbering->by_hash, hash, numbering->values.count - 1);
}

/* Numbers a sequence, and returns whether it is new. */
static bool is_new(Pool *pool, Numbering *numbering, Span value) {
  int known = numbering->values.count;
  return number_of(pool, numbering, value) == known;
}

/* A set of small integers that can be emptied in constant time. */

typedef struct { VECTOR(int64_t) stamps; int64_t current; } Marks;

static void clear_marks(Marks *marks) { marks->current++; }

/* Returns whether the value was unmarked. `clear_marks` must have been called before. */
static bool mark(Pool *pool, Marks *marks, int value) {
  while (marks->stamps.count <= value) APPEND(pool, marks->stamps, 0);
  bool was_unmarked = marks->stamps.items[value] != marks->current;
  marks->stamps.items[value] = marks->current;
  return was_unmarked;
}

/* An index from small integers to lists. */

typedef VECTOR(List) Index;

static void add_to_index(Pool *pool, Index *index, int key, int value) {
  while (index->count <= key) APPEND(pool, *index, (List){0});
  APPEND(pool, index->items[key], value);
}

static Span indexed(const Index *index, int key) {
  return key < index->count ? span_of(&index->items[key]) : (Span){NULL, 0};
}
