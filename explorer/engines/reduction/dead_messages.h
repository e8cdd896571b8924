/* Dead messages: a message is dead if its receiver ignores it in every local that it can still reach.

   Which locals a node can reach is known only after the search. So the search guesses it from the changes of locals
   that were seen up to the last validation, and records each pair of a message and a local that it removed. A
   validation adds the newer changes, and tests these pairs again. If they are still dead after a complete search, then
   by induction on the length of a run no removed message could have had an effect, so no change of a local is missing
   either. */

static void add_edge(Model *model, int before, int after) {
  if (before == after || look_up(&model->edges, pair(before, after)) != NONE) return;
  store(&model->pool, &model->edges, pair(before, after), true);
  APPEND(&model->pool, model->new_edges, pair(before, after));
}

static bool is_dead(Attempt *attempt, int message, int local) {
  Model *model = attempt->model;
  Pool *pool = &attempt->pool;
  if (look_up(&attempt->dead, pair(message, local)) != NONE) return true;
  if (look_up(&model->live, pair(message, local)) != NONE) return false;

  /* Breadth-first search for a local that reacts. */
  List *reached = &attempt->reached, *reached_from = &attempt->reached_from;
  reached->count = reached_from->count = 0;
  clear_marks(&attempt->reached_locals);
  mark(pool, &attempt->reached_locals, local);
  APPEND(pool, *reached, local);
  APPEND(pool, *reached_from, NONE);
  for (int i = 0; i < reached->count; i++) {
    int current = reached->items[i];
    if (look_up(&attempt->dead, pair(message, current)) != NONE) continue;
    bool is_live = look_up(&model->live, pair(message, current)) != NONE;
    if (is_live || !cached_number(model, IGNORES, current, message)) {
      /* Edges are only ever added, so this holds for all later attempts. */
      for (int back = i; back != NONE; back = reached_from->items[back])
        store(&model->pool, &model->live, pair(message, reached->items[back]), true);
      return false;
    }
    Span successors = indexed(&model->successors, current);
    for (int k = 0; k < successors.count; k++) {
      if (!mark(pool, &attempt->reached_locals, successors.items[k])) continue;
      APPEND(pool, *reached, successors.items[k]);
      APPEND(pool, *reached_from, i);
    }
  }
  for (int i = 0; i < reached->count; i++) store(pool, &attempt->dead, pair(message, reached->items[i]), true);
  return true;
}

/* Adds the new edges to the graph of locals, with their images: under symmetry, the search takes each step in only one
   of its renamings. The swaps generate all permutations. */
static void extend_graph(Model *model) {
  while (model->new_edges.count) {
    Key edge = model->new_edges.items[--model->new_edges.count];
    int before = first_of(edge), after = second_of(edge);
    add_to_index(&model->pool, &model->successors, before, after);
    for (int p = 1; p < model->permutations.count; p++) {
      bool is_swap = model->permutations.items[p].earlier == 0;
      if (is_swap) add_edge(model, renamed(model, SWAP_LOCAL, before, p), renamed(model, SWAP_LOCAL, after, p));
    }
  }
}

static bool are_removed_messages_dead(Attempt *attempt) {
  extend_graph(attempt->model);
  release(&attempt->pool, attempt->dead.entries);
  attempt->dead = (Map){0};
  for (size_t slot = 0; slot < attempt->removed.capacity; slot++) {
    Entry entry = attempt->removed.entries[slot];
    if (entry.is_used && !is_dead(attempt, first_of(entry.key), second_of(entry.key))) return false;
  }
  return true;
}
