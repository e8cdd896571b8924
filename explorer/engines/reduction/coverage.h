/* For the audit: tests the invariant of states.h on one state of the protocol. */

static void index_boxes(Attempt *attempt) {
  Pool *pool = &attempt->pool;
  for (; attempt->indexed_boxes < attempt->boxes.count; attempt->indexed_boxes++) {
    Box box = attempt->boxes.items[attempt->indexed_boxes];
    if (attempt->stored.items[box.state].is_covered) continue;
    for (int node = 0; node < attempt->model->nodes; node++) {
      int number = box.closures[node];
      bool is_indexed = indexed(&attempt->boxes_by_closure, number).count > 0;
      add_to_index(pool, &attempt->boxes_by_closure, number, attempt->indexed_boxes);
      Closure closure = attempt->closures.items[number];
      clear_marks(&attempt->reached_locals);
      for (int i = 0; !is_indexed && i < closure.member_count; i++) {
        int local = actor_of(attempt, closure.members[i].actor).local;
        if (mark(pool, &attempt->reached_locals, local)) add_to_index(pool, &attempt->closures_by_local, local, number);
      }
    }
  }
}

static bool leaves_enough(Combination *combination, int left) {
  const State *wanted = combination->context;
  return has_at_least(combination->attempt->model, left, wanted->left);
}

/* Returns the list of the budgets that a closure's members leave which cover an actor. */
static int covering_choices(Attempt *attempt, int number, int actor) {
  int list = look_up(&attempt->covering_lists, pair(number, actor));
  if (list != NONE) return list;
  Closure closure = attempt->closures.items[number];
  for (const Member *member = closure.members; member < closure.members + closure.member_count; member++)
    if (covers(attempt, member->actor, actor)) add_choice(attempt, (Choice){.left = member->left});
  return store(&attempt->pool, &attempt->covering_lists, pair(number, actor), intern_choices(attempt));
}

static bool box_covers(Attempt *attempt, Box box, State *wanted) {
  const State *state = &attempt->stored.items[box.state].state;
  if (state->memory != wanted->memory || !has_at_least(attempt->model, state->left, wanted->left)) return false;
  Combination combination = {attempt, .full_budgets = state->left, .visit = leaves_enough, .context = wanted};
  for (int node = 0; node < attempt->model->nodes; node++) {
    combination.lists[node] = covering_choices(attempt, box.closures[node], wanted->actors[node]);
    if (!choices_of(attempt, combination.lists[node]).count) return false;
  }
  return visit_combinations(&combination, 0, state->left);
}

/* Returns the closures that hold a node's local, for the node whose local is in the fewest boxes. */
static Span rarest_closures(Attempt *attempt, const State *state) {
  Span rarest = {NULL, 0};
  int64_t fewest = INT64_MAX;
  for (int node = 0; node < attempt->model->nodes; node++) {
    Span closures = indexed(&attempt->closures_by_local, actor_of(attempt, state->actors[node]).local);
    int64_t boxes = 0;
    for (int i = 0; i < closures.count; i++) boxes += indexed(&attempt->boxes_by_closure, closures.items[i]).count;
    if (boxes < fewest) {
      fewest = boxes;
      rarest = closures;
    }
  }
  return rarest;
}

static bool is_covered(Attempt *attempt, const State *state) {
  index_boxes(attempt);
  for (int permutation = 0; permutation < attempt->model->permutations.count; permutation++) {
    State image = renamed_state(attempt, state, permutation);
    Span closures = rarest_closures(attempt, &image);
    for (int i = 0; i < closures.count; i++) {
      Span boxes = indexed(&attempt->boxes_by_closure, closures.items[i]);
      add_work(attempt->model, boxes.count);
      for (int k = 0; k < boxes.count; k++)
        if (box_covers(attempt, attempt->boxes.items[boxes.items[k]], &image)) return true;
    }
  }
  return false;
}
