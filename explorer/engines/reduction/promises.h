/* Evaluation of promises on the states that the boxes stand for, and the runs that lead to what is found.

   A *view* is what a promise has ever read of a local or a memory. Python evaluates it once for each combination of
   views. If it then reads something more, the views change; results from before stay valid, as they did not depend on
   it.

   A promise is also evaluated on every renaming of a combination. So it need not be symmetric itself.

   A promise about steps is evaluated on each step of each node, combined with the others' silent steps. The search
   omits many steps that change no local and no observer, so such a step is assumed to be possible everywhere. Python
   discards a violation that needs one which is not. */

enum Judgement { SATISFIED, FOUND, READS_MORE };
typedef struct { int is_about_steps, reads_observers, reads_acting_node; } Reads;

/* A state, or a step in which at most the `acting` node changes. It holds locals and memories, or their views. */
typedef struct {
  int memory, memory_after;
  int acting, local_after; /* NONE if there is no such node */
  int locals[MAX_NODES];
} Case;

typedef struct {
  int number, judged_boxes;
  /* The rest is reset when the promise reads more. */
  Pool pool;
  Reads reads;
  Map local_views, memory_views;
  Map examples; /* a local for each view */
  Numbering cases;
  /* These hold numbers of the attempt, and are in its pool. */
  Map list_views;
  Numbering boxes;
} Promise;

static void reset_views(Attempt *attempt, Promise *promise) {
  release_all(&promise->pool);
  *promise = (Promise){promise->number, promise->judged_boxes, .pool = {&attempt->model->allocator}};
  memcpy(&promise->reads, ask_about(attempt->model, READS, promise->number, 0).items, sizeof(Reads));
}

static int local_view(Attempt *attempt, Promise *promise, int local) {
  int view = look_up(&promise->local_views, local);
  if (view != NONE) return view;
  view = ask_about(attempt->model, LOCAL_VIEW, promise->number, local).items[0];
  if (look_up(&promise->examples, view) == NONE) store(&promise->pool, &promise->examples, view, local);
  return store(&promise->pool, &promise->local_views, local, view);
}

static int memory_view(Attempt *attempt, Promise *promise, int memory) {
  if (!promise->reads.reads_observers) return 0;
  int view = look_up(&promise->memory_views, memory);
  if (view != NONE) return view;
  view = ask_about(attempt->model, MEMORY_VIEW, promise->number, memory).items[0];
  return store(&promise->pool, &promise->memory_views, memory, view);
}

/* The choices of a closure. */

static Choice situation_of(const Attempt *attempt, Member member) {
  int local = actor_of(attempt, member.actor).local;
  return (Choice){local, local, NO_EVENT, member.left};
}

static Choice change_of(const Attempt *attempt, Member member, const Step *step) {
  bool is_by_network = step->label.move < 0;
  int after = is_by_network ? NONE : step->move->after;
  int left = step->left;
  if (step->label.move == DROPPED) /* it needs a restart to be left, which the others' silent steps must not spend */
    left = spend(attempt->model, left, message_of(attempt->model, step->label.subject)->drop.cost);
  return (Choice){actor_of(attempt, member.actor).local, after, step->move->event, left};
}

/* Returns the list of what silent steps lead to; with `is_acting`, also of the steps from there. `now` must be a state
   that has this closure. */
static int closure_choices(Attempt *attempt, int number, bool is_acting) {
  Closure closure = attempt->closures.items[number];
  int list = is_acting ? closure.changes : closure.situations;
  if (list != NONE) return list;
  for (int i = 0; i < closure.member_count; i++) {
    add_choice(attempt, situation_of(attempt, closure.members[i]));
    Steps steps = is_acting ? steps_of(attempt, closure.members[i]) : (Steps){NULL, 0};
    for (const Step *step = steps.items; step < steps.items + steps.count; step++)
      if (is_enabled(attempt, step->move)) add_choice(attempt, change_of(attempt, closure.members[i], step));
  }
  list = intern_choices(attempt);
  if (is_acting) attempt->closures.items[number].changes = list;
  else attempt->closures.items[number].situations = list;
  return list;
}

static Choice choice_view(Attempt *attempt, Promise *promise, Choice choice) {
  int before = local_view(attempt, promise, choice.before);
  int after = choice.after == NONE ? NONE : local_view(attempt, promise, choice.after);
  return (Choice){before, after, promise->reads.reads_observers ? choice.event : NO_EVENT, choice.left};
}

static int list_view(Attempt *attempt, Promise *promise, int list) {
  int view = look_up(&promise->list_views, list);
  if (view != NONE) return view;
  Choices choices = choices_of(attempt, list);
  for (int i = 0; i < choices.count; i++) add_choice(attempt, choice_view(attempt, promise, choices.items[i]));
  return store(&attempt->pool, &promise->list_views, list, intern_choices(attempt));
}

/* Evaluation. */

typedef struct {
  Promise *promise;
  int memory, acting;
  enum Judgement judgement;
  int permutation; /* of the case that was judged last */
} Evaluation;

static Span case_span(const Model *model, const Case *subject) {
  return (Span){(const int *)subject, offsetof(Case, locals) / sizeof(int) + model->nodes};
}

static Case renamed_case(Model *model, const Case *subject, int permutation) {
  const int *source = model->permutations.items[permutation].source;
  Case image = {.acting = NONE, .local_after = NONE};
  image.memory = renamed(model, SWAP_MEMORY, subject->memory, permutation);
  image.memory_after = renamed(model, SWAP_MEMORY, subject->memory_after, permutation);
  for (int node = 0; node < model->nodes; node++) {
    image.locals[node] = renamed(model, SWAP_LOCAL, subject->locals[source[node]], permutation);
    if (source[node] != subject->acting) continue;
    image.acting = node;
    image.local_after = renamed(model, SWAP_LOCAL, subject->local_after, permutation);
  }
  return image;
}

/* Records the views of a case, and returns whether they are new. */
static bool is_new_case(Attempt *attempt, Promise *promise, const Case *subject) {
  Case views = {.acting = NONE, .local_after = NONE};
  views.memory = memory_view(attempt, promise, subject->memory);
  views.memory_after = memory_view(attempt, promise, subject->memory_after);
  for (int node = 0; node < attempt->model->nodes; node++)
    views.locals[node] = local_view(attempt, promise, subject->locals[node]);
  if (subject->acting != NONE) {
    int after = local_view(attempt, promise, subject->local_after);
    if (promise->reads.reads_acting_node || after != views.locals[subject->acting]) {
      views.acting = subject->acting;
      views.local_after = after;
    }
  }
  add_work(attempt->model, attempt->model->nodes);
  return is_new(&promise->pool, &promise->cases, case_span(attempt->model, &views));
}

static bool judge_combination(Combination *combination, int left) {
  (void)left;
  Attempt *attempt = combination->attempt;
  Model *model = attempt->model;
  Evaluation *evaluation = combination->context;
  Promise *promise = evaluation->promise;
  Case subject = {evaluation->memory, evaluation->memory, evaluation->acting, NONE, {0}};
  for (int node = 0; node < model->nodes; node++)
    subject.locals[node] = look_up(&promise->examples, combination->chosen[node].before);
  if (subject.acting != NONE) {
    Choice step = combination->chosen[subject.acting];
    subject.memory_after = observe(model, subject.memory, step.event);
    if (step.after == NONE) subject.acting = NONE;
    else subject.local_after = look_up(&promise->examples, step.after);
  }

  /* Views are closed under renaming: cases with equal views have equal views after a permutation. So if the views of
     this case are known, those of its images are too. */
  for (int permutation = 0; permutation < model->permutations.count; permutation++) {
    Case image = renamed_case(model, &subject, permutation);
    if (!is_new_case(attempt, promise, &image)) {
      if (permutation == 0) return false;
      continue;
    }
    Span values = case_span(model, &image);
    int arguments[1 + sizeof(Case) / sizeof(int)] = {promise->number};
    memcpy(arguments + 1, values.items, values.count * sizeof(int));
    evaluation->judgement = ask(model, JUDGE, (Span){arguments, 1 + values.count}).items[0];
    evaluation->permutation = permutation;
    if (evaluation->judgement != SATISFIED) return true;
  }
  return false;
}

/* The run to a combination, as labels in `result`, from the last step to the first. */

static void add_label(Attempt *attempt, Label label) {
  APPEND(&attempt->pool, attempt->result, label.move);
  APPEND(&attempt->pool, attempt->result, label.subject);
  APPEND(&attempt->pool, attempt->result, label.copy);
}

static void explore_closure_of(Attempt *attempt, int state, int node) {
  attempt->now = attempt->stored.items[state].state;
  explore_closure(attempt, (Member){attempt->now.actors[node], attempt->now.left});
}

/* Adds the silent steps to a member of the closure that was explored last. */
static void add_silent_labels(Attempt *attempt, int member) {
  for (; member > 0; member = attempt->arrivals.items[member].member)
    add_label(attempt, attempt->arrivals.items[member].step->label);
}

static bool has_view(Attempt *attempt, Promise *promise, Choice choice, Choice wanted) {
  Choice view = choice_view(attempt, promise, choice);
  return differ_only_in_budgets(&view, &wanted) && view.left == wanted.left;
}

/* Finds a member of the closure that was explored last, and if necessary a step from it, for a node's choice. */
static Exit find_choice(Attempt *attempt, Promise *promise, Choice wanted, bool is_acting) {
  for (int i = 0; i < attempt->members.count; i++) {
    Choice situation = situation_of(attempt, attempt->members.items[i]);
    if (has_view(attempt, promise, situation, wanted)) return (Exit){i, NULL, NONE};
  }
  for (int i = 0; is_acting && i < attempt->members.count; i++) {
    Member member = attempt->members.items[i];
    Steps steps = steps_of(attempt, member);
    for (const Step *step = steps.items; step < steps.items + steps.count; step++)
      if (is_enabled(attempt, step->move) && has_view(attempt, promise, change_of(attempt, member, step), wanted))
        return (Exit){i, step, NONE};
  }
  return (Exit){0, NULL, NONE}; /* impossible; the replay would reject the run */
}

static void write_run(Attempt *attempt, int state, const Combination *combination, const Evaluation *evaluation) {
  int acting = evaluation->acting;
  attempt->result.count = 0;
  add_label(attempt, (Label){RENAMED, evaluation->permutation, 0});
  if (acting != NONE) {
    explore_closure_of(attempt, state, acting);
    Exit found = find_choice(attempt, evaluation->promise, combination->chosen[acting], true);
    if (found.step) add_label(attempt, found.step->label);
    add_silent_labels(attempt, found.member);
  }
  for (int node = 0; node < attempt->model->nodes; node++) {
    if (node == acting) continue;
    explore_closure_of(attempt, state, node);
    add_silent_labels(attempt, find_choice(attempt, evaluation->promise, combination->chosen[node], false).member);
  }
  while (state != NONE) {
    Stored stored = attempt->stored.items[state];
    add_label(attempt, (Label){RENAMED, stored.permutation, 0});
    if (stored.parent != NONE) {
      add_label(attempt, stored.exit->step->label);
      explore_closure_of(attempt, stored.parent, stored.node);
      add_silent_labels(attempt, stored.exit->member);
    }
    state = stored.parent;
  }
}

/* Judges the states of a box, or the steps that one node takes in them. */
static enum Judgement judge_box(Attempt *attempt, Promise *promise, Box box, int acting) {
  const State state = attempt->now = attempt->stored.items[box.state].state;
  int nodes = attempt->model->nodes, key[MAX_NODES + 3];
  attempt->asked.count = 0;
  Evaluation evaluation = {promise, state.memory, acting, SATISFIED, 0};
  Combination combination = {attempt, .full_budgets = state.left, .visit = judge_combination, .context = &evaluation};
  for (int node = 0; node < nodes; node++) {
    int list = closure_choices(attempt, box.closures[node], node == acting);
    key[node] = combination.lists[node] = list_view(attempt, promise, list);
  }
  /* Memories with equal views may differ after an event. */
  bool has_events = acting != NONE && promise->reads.reads_observers;
  key[nodes] = has_events ? state.memory : memory_view(attempt, promise, state.memory);
  key[nodes + 1] = state.left;
  key[nodes + 2] = acting;
  add_work(attempt->model, nodes);
  if (!is_new(&attempt->pool, &promise->boxes, (Span){key, nodes + 3})) return SATISFIED;

  visit_combinations(&combination, 0, state.left);
  if (evaluation.judgement == FOUND) write_run(attempt, box.state, &combination, &evaluation);
  return evaluation.judgement;
}

/* Judges the boxes that are new. Returns whether Python has found something; the run to it is then in `result`. */
static bool judge_new_boxes(Attempt *attempt, Promise *promise) {
  while (promise->judged_boxes < attempt->boxes.count) {
    Box box = attempt->boxes.items[promise->judged_boxes];
    enum Judgement judgement = SATISFIED;
    if (!attempt->stored.items[box.state].is_covered) { /* otherwise the state that covers it gets a box */
      int acting_end = promise->reads.is_about_steps ? attempt->model->nodes : 0;
      for (int acting = NONE; acting < acting_end && judgement == SATISFIED; acting++)
        judgement = judge_box(attempt, promise, box, acting);
    }
    if (judgement == FOUND) return true;
    if (judgement == READS_MORE) reset_views(attempt, promise);
    else promise->judged_boxes++;
  }
  return false;
}
