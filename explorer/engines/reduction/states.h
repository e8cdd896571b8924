/* The search over states, with covering and symmetry.

   Invariant: once no state is waiting, each reachable state of the protocol is, up to a permutation, covered by a state
   that some box stands for. */

enum { RIVALS_PER_OPERATION = 16 }; /* for counting work */

static bool state_covers(const Attempt *attempt, const State *larger, const State *smaller) {
  if (larger->memory != smaller->memory || !has_at_least(attempt->model, larger->left, smaller->left)) return false;
  for (int node = 0; node < attempt->model->nodes; node++)
    if (!covers(attempt, larger->actors[node], smaller->actors[node])) return false;
  return true;
}

static State renamed_state(Attempt *attempt, const State *state, int permutation) {
  Model *model = attempt->model;
  const int *source = model->permutations.items[permutation].source;
  State image = {.memory = renamed(model, SWAP_MEMORY, state->memory, permutation), .left = state->left};
  for (int node = 0; node < model->nodes; node++)
    image.actors[node] = renamed_actor(attempt, state->actors[source[node]], permutation);
  return image;
}

static int local_under(Attempt *attempt, const State *state, int permutation, int node) {
  int source = attempt->model->permutations.items[permutation].source[node];
  return renamed(attempt->model, SWAP_LOCAL, actor_of(attempt, state->actors[source]).local, permutation);
}

/* Comparisons return a negative number, zero or a positive number. */

static int compare_locals(Attempt *attempt, const State *state, int permutation, int other) {
  int order = 0;
  for (int node = 0; node < attempt->model->nodes && !order; node++)
    order = local_under(attempt, state, permutation, node) - local_under(attempt, state, other, node);
  return order;
}

static int compare_keys(const Attempt *attempt, const State *state, const State *other) {
  int order = state->memory - other->memory;
  for (int node = 0; node < attempt->model->nodes && !order; node++)
    order = actor_of(attempt, state->actors[node]).key - actor_of(attempt, other->actors[node]).key;
  return order;
}

/* Fills `images` with the renamings of a state that are smallest in what covering needs to be equal: first in the
   locals, which are cheap to rename, and then in the rest. So if some renaming of a state covers another state, one of
   its images covers one of the other's. */
static void find_images(Attempt *attempt, const State *state) {
  Pool *pool = &attempt->pool;
  List *ties = &attempt->ties;
  ties->count = attempt->images.count = 0;
  add_work(attempt->model, attempt->model->permutations.count);
  for (int permutation = 0; permutation < attempt->model->permutations.count; permutation++) {
    int order = ties->count ? compare_locals(attempt, state, permutation, ties->items[0]) : 0;
    if (order < 0) ties->count = 0;
    if (order <= 0) APPEND(pool, *ties, permutation);
  }
  for (int i = 0; i < ties->count; i++) {
    Image image = {renamed_state(attempt, state, ties->items[i]), ties->items[i], 0};
    for (int node = 0; node < attempt->model->nodes; node++)
      image.summary |= actor_of(attempt, image.state.actors[node]).summary;
    int order = attempt->images.count ? compare_keys(attempt, &image.state, &attempt->images.items[0].state) : 0;
    if (order < 0) attempt->images.count = 0;
    bool is_repeated = attempt->images.count && !memcmp(&image.state, &attempt->images.items[0].state, sizeof(State));
    if (order <= 0 && !is_repeated) APPEND(pool, attempt->images, image);
  }
}

/* Returns the antichain of the states that agree with one in what covering needs to be equal. */
static Antichain *antichain_of(Attempt *attempt, const State *state) {
  int nodes = attempt->model->nodes, parts[MAX_NODES + 1];
  for (int node = 0; node < nodes; node++) parts[node] = actor_of(attempt, state->actors[node]).key;
  parts[nodes] = state->memory;
  int key = number_of(&attempt->pool, &attempt->state_keys, (Span){parts, nodes + 1});
  if (key == attempt->antichains.count) APPEND(&attempt->pool, attempt->antichains, (Antichain){0});
  return &attempt->antichains.items[key];
}

/* Most antichains hold one state, so they start smaller than other vectors. */
static void add_rival(Pool *pool, Antichain *antichain, Rival rival) {
  if (antichain->count == antichain->capacity) {
    antichain->capacity = 2 * antichain->capacity + 1;
    Rival *larger = allocate_small(pool, antichain->capacity * sizeof(Rival));
    for (int i = 0; i < antichain->count; i++) larger[i] = antichain->items[i];
    antichain->items = larger;
  }
  antichain->items[antichain->count++] = rival;
}

static bool is_covered_by(const Attempt *attempt, const Image *image, const Antichain *antichain) {
  for (int i = antichain->count - 1; i >= 0; i--) { /* the newest states are the most similar */
    Rival rival = antichain->items[i];
    if (image->summary & ~rival.summary || !has_at_least(attempt->model, rival.left, image->state.left)) continue;
    if (state_covers(attempt, &attempt->stored.items[rival.state].state, &image->state)) return true;
  }
  return false;
}

static void remove_covered(Attempt *attempt, const Image *image, Antichain *antichain) {
  int remaining = 0;
  for (int i = 0; i < antichain->count; i++) {
    Rival rival = antichain->items[i];
    Stored *stored = &attempt->stored.items[rival.state];
    bool may_cover = !(rival.summary & ~image->summary) && has_at_least(attempt->model, image->state.left, rival.left);
    if (may_cover && state_covers(attempt, &image->state, &stored->state)) stored->is_covered = true;
    else antichain->items[remaining++] = rival;
  }
  antichain->count = remaining;
}

/* Stores and queues a state, unless a stored one covers it. The states that it covers are no longer expanded. */
static void add_state(Attempt *attempt, const State *state, int parent, int node, const Exit *exit) {
  Model *model = attempt->model;
  model->exchange->transitions++;
  find_images(attempt, state);
  const Image *images = attempt->images.items;
  Antichain *antichain = antichain_of(attempt, &images[0].state);
  add_work(model, attempt->images.count * (1 + antichain->count / RIVALS_PER_OPERATION));
  for (int i = 0; i < attempt->images.count; i++)
    if (is_covered_by(attempt, &images[i], antichain)) return;
  for (int i = 0; i < attempt->images.count; i++) remove_covered(attempt, &images[i], antichain);

  add_rival(&attempt->pool, antichain, (Rival){images[0].summary, state->left, attempt->stored.count});
  Stored added = {images[0].state, false, parent, node, images[0].permutation, exit};
  add_to_index(&attempt->pool, &attempt->queues, fault_count(model, state->left), attempt->stored.count);
  while (attempt->queue_heads.count < attempt->queues.count) APPEND(&attempt->pool, attempt->queue_heads, 0);
  APPEND(&attempt->pool, attempt->stored, added);
  model->exchange->waiting++;
}

static State state_after(Attempt *attempt, State state, int node, const Exit *exit) {
  Actor effect = actor_of(attempt, exit->effect);
  state.actors[node] = exit->step->actor;
  state.left = exit->step->left;
  state.memory = observe(attempt->model, state.memory, event_of(effect));
  for (int i = 0; i < effect.inbox.count; i++) {
    int receiver = message_of(attempt->model, effect.inbox.items[i])->to;
    state.actors[receiver] = put(attempt, state.actors[receiver], effect.inbox.items[i]);
  }
  return state;
}

static void expand(Attempt *attempt, int number) {
  const State state = attempt->now = attempt->stored.items[number].state;
  int nodes = attempt->model->nodes, closures[MAX_NODES];

  /* A successor that has only more messages covers the state itself, and replaces it. */
  for (int node = 0; node < nodes; node++) {
    closures[node] = closure_of(attempt, node);
    Closure closure = attempt->closures.items[closures[node]];
    for (const Exit *exit = closure.exits; exit < closure.exits + closure.exit_count; exit++) {
      if (!covers(attempt, exit->step->actor, state.actors[node])) continue;
      State after = state_after(attempt, state, node, exit);
      if (state_covers(attempt, &after, &state) && !state_covers(attempt, &state, &after)) {
        add_state(attempt, &after, number, node, exit);
        return;
      }
    }
  }

  Box box = {number, keep(&attempt->pool, closures, nodes * sizeof(int))};
  APPEND(&attempt->pool, attempt->boxes, box);
  for (int node = 0; node < nodes; node++) {
    Closure closure = attempt->closures.items[closures[node]];
    for (const Exit *exit = closure.exits; exit < closure.exits + closure.exit_count; exit++) {
      State after = state_after(attempt, state, node, exit);
      add_state(attempt, &after, number, node, exit);
    }
  }
}

/* Returns the next state to expand, or NONE. States with more faults left go first, because they cover others. */
static int peek_waiting(Attempt *attempt) {
  for (int faults = attempt->queues.count - 1; faults >= 0; faults--) {
    Span queue = indexed(&attempt->queues, faults);
    for (int *head = &attempt->queue_heads.items[faults]; *head < queue.count; ++*head) {
      if (!attempt->stored.items[queue.items[*head]].is_covered) return queue.items[*head];
      attempt->model->exchange->waiting--;
    }
  }
  return NONE;
}

/* Expands states until there are `max_states` in all. Returns whether none is left. */
static bool advance(Attempt *attempt, int64_t max_states) {
  Exchange *exchange = attempt->model->exchange;
  for (int number; (number = peek_waiting(attempt)) != NONE;) {
    if (exchange->states >= max_states) return false;
    attempt->queue_heads.items[fault_count(attempt->model, attempt->stored.items[number].state.left)]++;
    exchange->waiting--;
    exchange->states++;
    expand(attempt, number);
  }
  return true;
}
