/* The values of a bag or a queue, and the operations on them. links/arrays.py owns the memory and describes the format.

   Only kernel.c includes this file. */

/* Equal messages that follow each other. */
typedef struct {
  int32_t message, copies;
} Run;

typedef struct {
  int64_t count, most_runs; /* The number of values, and the most runs in one of them. */
  int64_t is_full;          /* Whether a new value has been refused since the arrays last grew. */
  int64_t limit;            /* Values from this number on do not fit into a row or into a dense table yet. */
  int64_t is_queue, max_short_length;
  int64_t value_room, run_room;
  int64_t *begins;  /* The offset of each value's runs, followed by the end of the last value. */
  int32_t *lengths; /* The number of messages in each value. */
  Run *runs;
  int32_t *slots;       /* A hash table with 2 * value_room slots. Each holds a value number plus 1, or 0 if free. */
  const int32_t *ranks; /* The position of each message in the order of a bag. */
} Links;

/* `Operator` in links/arrays.py documents these. */
enum { PUT = 1, TAKE, REPEAT, BREAK, COUNT_COPIES, COUNT_RUNS, FOR_DELIVERABLE, FOR_DISTINCT };

#define NO_ROOM (-1)

/* Numbering values. */

INLINE _Bool has_runs(const Links *links, int64_t value, const Run *runs, int64_t size) {
  if (links->begins[value + 1] - links->begins[value] != size) return 0;
  const Run *own = links->runs + links->begins[value];
  int32_t difference = 0;
  for (int64_t k = 0; k < size; k++)
    difference |= (own[k].message ^ runs[k].message) | (own[k].copies ^ runs[k].copies);
  return !difference;
}

/* Return the slot that holds a value, or the free slot where it belongs. */
INLINE int32_t *link_slot(const Links *links, const Run *runs, int64_t size) {
  uint64_t hash = 0;
  for (int64_t k = 0; k < size; k++) {
    hash = (hash ^ ((uint64_t)runs[k].copies << 32 | (uint64_t)runs[k].message)) * 0x9E3779B97F4A7C15u;
    hash ^= hash >> 32;
  }
  for (uint64_t at = hash * 0xBF58476D1CE4E5B9u >> 32;; at++) {
    int32_t *slot = links->slots + (at & (2 * links->value_room - 1));
    if (!*slot || has_runs(links, *slot - 1, runs, size)) return slot;
  }
}

/* Return the number of a value; a new value gets the next number, or NO_ROOM.

   `change` builds its result behind the last value, and adds at most one run. That much space is always left free, so a
   known value is found even when the arrays are full. */
INLINE int32_t link_number(Links *links, const Run *runs, int64_t size) {
  int32_t *slot = link_slot(links, runs, size);
  if (*slot) return *slot - 1;
  int64_t number = links->count, begin = links->begins[number];
  int64_t most_runs = size > links->most_runs ? size : links->most_runs;
  if (number == links->value_room || begin + size + most_runs + 1 > links->run_room) {
    links->is_full = 1;
    return NO_ROOM;
  }
  int32_t length = 0;
  for (int64_t k = 0; k < size; k++) {
    links->runs[begin + k] = runs[k];
    length += runs[k].copies;
  }
  links->begins[number + 1] = begin + size;
  links->lengths[number] = length;
  links->most_runs = most_runs;
  links->count = number + 1;
  *slot = number + 1;
  return number;
}

int32_t everyway_link_number(Links *links, const Run *runs, int64_t size) { return link_number(links, runs, size); }

/* Insert all values into the empty hash table. */
void everyway_link_fill(Links *links) {
  const int64_t *begins = links->begins;
  for (int64_t value = 0; value < links->count; value++)
    *link_slot(links, links->runs + begins[value], begins[value + 1] - begins[value]) = value + 1;
}

/* Operations. */

/* Append copies of a message to `size` runs, and return their new number. Equal values get equal runs, because no run
   is empty, and none has the message of the one before. */
INLINE int64_t append(Run *runs, int64_t size, int32_t message, int32_t copies) {
  if (!copies) return size;
  if (size && runs[size - 1].message == message) {
    runs[size - 1].copies += copies;
    return size;
  }
  runs[size] = (Run){message, copies};
  return size + 1;
}

/* Return the number of a value after a PUT, TAKE, REPEAT or BREAK; or NO_ROOM. */
INLINE int32_t change(Links *links, int64_t value, int64_t operator, int32_t message, int64_t index) {
  const Run *old = links->runs + links->begins[value], *end = links->runs + links->begins[value + 1];
  Run *runs = links->runs + links->begins[links->count];
  int64_t size = 0;
  if (operator == PUT) {
    while (old < end && (links->is_queue || links->ranks[old->message] <= links->ranks[message])) runs[size++] = *old++;
    size = append(runs, size, message, 1);
  } else {
    /* Copy the runs before the one that `index` selects. */
    for (; old < end; old++) {
      if (old->message == message) {
        int64_t places = operator == BREAK ? old->copies : 1;
        if (index < places) break;
        index -= places;
      }
      runs[size++] = *old;
    }
    if (old == end) return value;
    if (operator == BREAK) return link_number(links, runs, append(runs, size, message, index));
    size = append(runs, size, message, old->copies + (operator == REPEAT ? 1 : -1));
    old++;
  }
  for (; old < end; old++) size = append(runs, size, old->message, old->copies);
  return link_number(links, runs, size);
}

/* Return the result of a COUNT_COPIES or COUNT_RUNS. */
INLINE int32_t count_message(const Links *links, int64_t value, int64_t operator, int32_t message) {
  int32_t count = 0;
  for (int64_t k = links->begins[value]; k < links->begins[value + 1]; k++)
    if (links->runs[k].message == message) count += operator == COUNT_COPIES ? links->runs[k].copies : 1;
  return count;
}

/* Return the result of an operator that changes a value or counts a message. */
int32_t everyway_link_apply(Links *links, int64_t value, int64_t operator, int64_t message, int64_t index) {
  if (operator == COUNT_COPIES || operator == COUNT_RUNS) return count_message(links, value, operator, message);
  return change(links, value, operator, message, index);
}

/* Return whether a run is the first one with its message, among those from `first` on. */
INLINE _Bool is_first_run(const Run *first, const Run *run) {
  while (first->message != run->message) first++;
  return first == run;
}
