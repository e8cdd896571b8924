/* The kernel of the reduced search, and its entry points. kernel.py is the Python interface.

   Like the other kernels, this is a plain library without Python's headers. It is one translation unit, whose parts are
   best read in the order in which they are included. docs/internals/reductions.md says why the search is exact. */

#include <setjmp.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "containers.h"
#include "model.h"
#include "attempt.h"
#include "dead_messages.h"
#include "actors.h"
#include "closures.h"
#include "states.h"
#include "combinations.h"
#include "promises.h"
#include "coverage.h"

#ifdef _WIN32
#define EXPORT __declspec(dllexport)
#else
#define EXPORT
#endif

typedef struct {
  Model model;
  Attempt attempt;
  VECTOR(Promise) promises;
} Search;

/* What Python can have done. kernel.py has the same values. Each leaves its result in `attempt.result`. */
enum Command {
  SET_PERMUTATIONS, /* for each: earlier, swap, and the source of each node -> nothing */
  BEGIN_ATTEMPT,    /* the number of promises -> nothing */
  ADD_START,        /* a state -> nothing */
  ADVANCE,          /* the limit on states -> whether the search is complete */
  VALIDATE,         /* nothing -> whether all guesses were right */
  JUDGE_PROMISE,    /* a promise -> the labels of a run to what it found, backwards; nothing if it found nothing */
  FORGET_PROMISE,   /* a promise -> nothing; its cases will be judged again */
  IS_COVERED,       /* a state -> whether the search covers it */
  LIST_USED_MOVES,  /* nothing -> the numbers of the moves that were possible */
  LIST_REMOVED,     /* nothing -> the pairs of a dead message and the local in which it was removed */
  HAS_WITHHELD,     /* nothing -> whether a step has withheld a copy of a message */
};

static void end_attempt(Search *search) {
  for (int i = 0; i < search->promises.count; i++) {
    Promise *promise = &search->promises.items[i];
    promise->judged_boxes = 0;
    promise->list_views = (Map){0};
    promise->boxes = (Numbering){0};
  }
  release_all(&search->attempt.pool);
  search->attempt = (Attempt){.model = &search->model, .pool = {&search->model.allocator}};
}

static void begin_attempt(Search *search, int promise_count) {
  Model *model = &search->model;
  Attempt *attempt = &search->attempt;
  end_attempt(search);
  model->exchange->states = model->exchange->transitions = model->exchange->waiting = 0;
  for (size_t slot = 0; slot < model->withheld_kinds.capacity; slot++) {
    Entry entry = model->withheld_kinds.entries[slot];
    if (entry.is_used) store(&attempt->pool, &attempt->loud_kinds, entry.key, true);
  }
  for (int number = search->promises.count; number < promise_count; number++) {
    Promise promise = {number, .pool = {&model->allocator}};
    APPEND(&model->pool, search->promises, promise);
    reset_views(attempt, &search->promises.items[number]);
  }
}

static void set_permutations(Model *model, Span values) {
  for (const int *next = values.items; next < values.items + values.count; next += 2 + model->nodes) {
    Permutation permutation = {next[0], next[1], {0}};
    memcpy(permutation.source, next + 2, model->nodes * sizeof(int));
    APPEND(&model->pool, model->permutations, permutation);
  }
}

/* A state is given as its memory, its budgets, and for each node its local, the size of its inbox, and the messages. */
static State parse_state(Attempt *attempt, const int *values) {
  State state = {.memory = values[0], .left = values[1]};
  const int *next = values + 2;
  for (int node = 0; node < attempt->model->nodes; node++) {
    state.actors[node] = intern_actor(attempt, next[0], (Span){next + 2, next[1]});
    next += 2 + next[1];
  }
  return state;
}

static void add_result(Attempt *attempt, int value) { APPEND(&attempt->pool, attempt->result, value); }

static void list_keys(Attempt *attempt, const Map *map, bool are_pairs) {
  for (size_t slot = 0; slot < map->capacity; slot++) {
    if (!map->entries[slot].is_used) continue;
    if (are_pairs) add_result(attempt, first_of(map->entries[slot].key));
    add_result(attempt, second_of(map->entries[slot].key));
  }
}

static void execute(Search *search, enum Command command, Span arguments) {
  Attempt *attempt = &search->attempt;
  State state;
  attempt->result.count = 0;
  switch (command) {
  case SET_PERMUTATIONS:
    set_permutations(&search->model, arguments);
    break;
  case BEGIN_ATTEMPT:
    begin_attempt(search, arguments.items[0]);
    break;
  case ADD_START:
    state = parse_state(attempt, arguments.items);
    add_state(attempt, &state, NONE, NONE, NULL);
    break;
  case ADVANCE:
    add_result(attempt, advance(attempt, arguments.items[0]));
    break;
  case VALIDATE: /* the graph is extended in any case, for the next attempt */
    add_result(attempt, are_removed_messages_dead(attempt) && !attempt->is_outdated);
    break;
  case JUDGE_PROMISE:
    judge_new_boxes(attempt, &search->promises.items[arguments.items[0]]);
    break;
  case FORGET_PROMISE:
    reset_views(attempt, &search->promises.items[arguments.items[0]]);
    break;
  case IS_COVERED:
    state = parse_state(attempt, arguments.items);
    add_result(attempt, is_covered(attempt, &state));
    break;
  case LIST_USED_MOVES:
    list_keys(attempt, &attempt->used_moves, false);
    break;
  case HAS_WITHHELD:
    add_result(attempt, attempt->has_withheld);
    break;
  case LIST_REMOVED:
    list_keys(attempt, &attempt->removed, true);
    break;
  }
}

EXPORT int64_t everyway_source(void) { return SOURCE; }

/* Returns NULL if there is no memory. */
EXPORT Search *everyway_create(Callback callback, Exchange *exchange, int nodes, int guards) {
  Search *search = calloc(1, sizeof(Search));
  if (!search) return NULL;
  Model *model = &search->model;
  *model = (Model){.pool = {&model->allocator}, .callback = callback, .exchange = exchange};
  model->allocator.max_bytes = INT64_MAX;
  model->nodes = nodes;
  model->guards = guards;
  end_attempt(search);
  return search;
}

/* Returns a Status. After any other than FINISHED, only the two lists can still be asked for. */
EXPORT int everyway_execute(Search *search, int command, const int *arguments, int count) {
  Exchange *exchange = search->model.exchange;
  switch (setjmp(search->model.allocator.escape)) {
  case FINISHED:
    break;
  case NO_ANSWER:
    return NO_ANSWER;
  case INBOX_TOO_LONG:
    return INBOX_TOO_LONG;
  default:
    return OUT_OF_MEMORY;
  }
  execute(search, command, (Span){arguments, count});
  exchange->result = search->attempt.result.items;
  exchange->result_count = search->attempt.result.count;
  exchange->bytes = search->model.allocator.bytes;
  return FINISHED;
}

EXPORT void everyway_destroy(Search *search) {
  end_attempt(search);
  for (int i = 0; i < search->promises.count; i++) release_all(&search->promises.items[i].pool);
  release_all(&search->model.pool);
  free(search);
}
