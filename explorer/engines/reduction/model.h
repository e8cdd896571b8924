/* The protocol as the kernel sees it: integers, about which it asks Python (tables.py, judge.py).

   A *local* is the state of one node, including whether it is up. A *memory* is the state of all observers, and an
   *event* is the effect of a step on it. Locals, messages, memories and events are numbered by Python. The model
   outlives the attempts of a search. */

enum { MAX_NODES = 16, NO_EVENT = 0, SPONTANEOUS = -1 };

/* What Python is asked. kernel.py has the same values. The answers to the first seven are cached. */
enum Query {
  MOVES,        /* local, message or SPONTANEOUS -> moves */
  IGNORES,      /* local, message -> whether a delivery would have no effect */
  IS_UP,        /* local -> whether the node is up */
  OBSERVE,      /* memory, event -> memory */
  SWAP_LOCAL,   /* local, swap -> the renamed local */
  SWAP_MESSAGE, /* likewise */
  SWAP_MEMORY,  /* likewise */
  MESSAGE,      /* message -> a Message */
  READS,        /* promise -> a Reads */
  LOCAL_VIEW,   /* promise, local -> the number of what the promise reads of it */
  MEMORY_VIEW,  /* promise, memory -> likewise */
  JUDGE,        /* promise, a Case -> a Judgement */
  POLL,         /* nothing -> the bytes that may still be allocated, in MiB; no answer stops the search */
  CACHED_QUERIES = MESSAGE,
};

enum Link { SET, BAG, QUEUE, CONNECTION };
enum { MAX_COPIES = 4 }; /* as in language/semantics/polls.py */
enum MoveFlag {
  RESENDS = 1, /* the move withholds each message that has `copy_limit` copies in flight */
  LOUD = 2,    /* the move is never silent, whatever its effect in the current state */
};

/* A move is a possible step of a local. The numbers of its messages follow it. */
typedef struct {
  int number, after, cost, event, flags;
  int guard_node, guard_is_up; /* the move needs another node to be up, or down; NONE if it does not */
  int copy_limit;              /* at most MAX_COPIES; used only with RESENDS */
  int sent_count;
} Move;

/* A step of the network on one message. Its cost is NONE if it is impossible. */
typedef struct { int cost, event, flags; } NetworkMove;

typedef struct {
  int to, sender, link;
  int kind;         /* the number of its class */
  int is_removable; /* whether it may be removed once it is dead */
  NetworkMove loss, duplicate, drop;
} Message;

/* A permutation of the nodes: an earlier permutation, followed by a swap. Number 0 is the identity. */
typedef struct {
  int earlier, swap;
  int source[MAX_NODES]; /* for each position, the node that is moved there */
} Permutation;

/* What Python and the kernel both access. */
typedef struct {
  const int *answer; /* its length, and then its items */
  int64_t work;      /* elementary operations so far */
  int64_t states, transitions, waiting, bytes;
  const int *result; /* of the last entry point */
  int64_t result_count;
} Exchange;

typedef void (*Callback)(int query, const int *arguments, int count);

typedef struct {
  Allocator allocator;
  Pool pool;
  Callback callback;
  Exchange *exchange;
  int64_t next_poll;
  int nodes;
  int guards; /* see `spend` */

  Map answers[CACHED_QUERIES]; /* numbers in `sequences` */
  Numbering sequences;
  VECTOR(const Message *) messages;
  VECTOR(Permutation) permutations;
  VECTOR(int *) images[3]; /* of each local, message and memory under each permutation; NONE if not yet known */

  /* What the attempts have learnt; see dead_messages.h and closures.h. */
  Map edges;             /* each change of a local so far */
  VECTOR(Key) new_edges; /* those that are not yet in `successors` */
  Index successors;
  Map live;           /* the pairs of a message and a local from which a reaction to it is reachable */
  Map withheld_kinds; /* the classes of messages that were once not resent, because they were in flight */
} Model;

enum { POLL_INTERVAL = 1 << 16, QUERY_WORK = 64, BYTES_PER_MIB = 1 << 20 };

/* Asks Python. The answer is valid until the next query. */
static Span ask(Model *model, enum Query query, Span arguments) {
  Exchange *exchange = model->exchange;
  exchange->answer = NULL;
  exchange->work += QUERY_WORK;
  model->callback(query, arguments.items, arguments.count);
  if (!exchange->answer) fail(&model->allocator, NO_ANSWER);
  return (Span){exchange->answer + 1, exchange->answer[0]};
}

static Span ask_about(Model *model, enum Query query, int first, int second) {
  return ask(model, query, (Span){(int[]){first, second}, 2});
}

/* Counts work, and lets Python check its limits now and then. */
static void add_work(Model *model, int amount) {
  Exchange *exchange = model->exchange;
  exchange->work += amount;
  if (exchange->work < model->next_poll) return;
  model->next_poll = exchange->work + POLL_INTERVAL;
  exchange->bytes = model->allocator.bytes;
  int64_t mib_left = ask(model, POLL, (Span){NULL, 0}).items[0];
  model->allocator.max_bytes = model->allocator.bytes + mib_left * BYTES_PER_MIB;
}

static Span cached_answer(Model *model, enum Query query, int first, int second) {
  add_work(model, 1);
  int number = look_up(&model->answers[query], pair(first, second));
  if (number == NONE) {
    number = number_of(&model->pool, &model->sequences, ask_about(model, query, first, second));
    store(&model->pool, &model->answers[query], pair(first, second), number);
  }
  return model->sequences.values.items[number];
}

static int cached_number(Model *model, enum Query query, int first, int second) {
  return cached_answer(model, query, first, second).items[0];
}

static int observe(Model *model, int memory, int event) {
  return event == NO_EVENT ? memory : cached_number(model, OBSERVE, memory, event);
}

static const Message *message_of(Model *model, int message) {
  while (model->messages.count <= message) APPEND(&model->pool, model->messages, NULL);
  if (!model->messages.items[message]) {
    Span answer = ask_about(model, MESSAGE, message, 0);
    model->messages.items[message] = keep(&model->pool, answer.items, sizeof(Message));
  }
  return model->messages.items[message];
}

static bool is_ordered(const Message *message) { return message->link == QUEUE || message->link == CONNECTION; }

/* Returns a local, a message or a memory under a permutation. `swap` is the query for that type. */
static int renamed(Model *model, enum Query swap, int value, int permutation) {
  if (!permutation) return value;
  int type = swap - SWAP_LOCAL;
  while (model->images[type].count <= value) APPEND(&model->pool, model->images[type], NULL);
  int *images = model->images[type].items[value];
  if (!images) {
    images = allocate_small(&model->pool, model->permutations.count * sizeof(int));
    for (int p = 0; p < model->permutations.count; p++) images[p] = NONE;
    model->images[type].items[value] = images;
  }
  if (images[permutation] == NONE) {
    const Permutation *steps = &model->permutations.items[permutation];
    images[permutation] = cached_number(model, swap, renamed(model, swap, value, steps->earlier), steps->swap);
  }
  return images[permutation];
}

/* Budgets. The faults that are left share one integer, with a bit field for each kind, and a guard bit above each
   field. A subtraction clears the guard bit of exactly those fields that are too small. Unlimited faults cost nothing.
   */

/* Returns what is left after paying a cost, or NONE if it is too high. */
static int spend(const Model *model, int left, int cost) {
  if (cost == NONE) return NONE;
  bool is_enough = (((left | model->guards) - cost) & model->guards) == model->guards;
  return is_enough ? left - cost : NONE;
}

static bool has_at_least(const Model *model, int left, int other) { return spend(model, left, other) != NONE; }

/* Returns the sum of the fields. */
static int fault_count(const Model *model, int left) {
  int total = 0, weight = 1;
  for (int guards = model->guards; guards; guards >>= 1, left >>= 1) {
    total += (left & 1) * weight;
    weight = guards & 1 ? 1 : 2 * weight;
  }
  return total;
}
