/* Lazy steps. A step is *silent* if it changes no other actor and no observer, and would not do so later either.

   No other node can notice a silent step or disable it, so it can wait until its own node takes a step that is not
   silent: it is a right mover (Lipton, "Reduction", CACM 1975). The *closure* of an actor holds what it can reach by
   silent steps, and its *exits*: the other steps from there. The search stores only the states after exits.

   A closure depends on the rest of the state, `now`, only through the questions below. So it is cached in a decision
   tree over these questions. */

enum Question {
  CHANGES_MEMORY,   /* of an event. Once false it stays false, unless the move is LOUD. */
  CHANGES_RECEIVER, /* of a message. Once false it stays false: the message is dead, or in a set. */
  IS_NODE_UP,       /* of a node. If any move asks this, all moves that change it are LOUD. */
  IS_IN_FLIGHT,     /* of a message. IS_IN_FLIGHT + n asks whether more than n copies are. */
  QUESTION_TYPES = IS_IN_FLIGHT + MAX_COPIES,
};

/* A node withholds a resent message while that is in flight, so it notices when the message is consumed. Consuming is
   then not silent. The search guesses that this never matters for a class of messages, until it finds one in flight
   when it is resent. Silent steps never add a message that is absent, so none is in flight in the states that `now`
   stands for unless it is in `now`. They may duplicate one up to the copy limit; on a bag, sending it and keeping the
   budget covers that. */
static void note_withheld(Attempt *attempt, const Message *message) {
  attempt->has_withheld = true;
  if (look_up(&attempt->loud_kinds, message->kind) != NONE) return;
  store(&attempt->model->pool, &attempt->model->withheld_kinds, message->kind, true);
  attempt->is_outdated = true;
}

static bool consumes_loudly(Attempt *attempt, Label label) {
  if (label.subject == SPONTANEOUS || label.move == DUPLICATED) return false;
  const Message *message = message_of(attempt->model, label.subject);
  return message->link != SET && look_up(&attempt->loud_kinds, message->kind) != NONE;
}

static bool answer(Attempt *attempt, int question) {
  Model *model = attempt->model;
  const State *now = &attempt->now;
  int type = question % QUESTION_TYPES, subject = question / QUESTION_TYPES;
  add_work(model, 1);
  if (type == CHANGES_MEMORY) return observe(model, now->memory, subject) != now->memory;
  if (type == IS_NODE_UP) return cached_number(model, IS_UP, actor_of(attempt, now->actors[subject]).local, 0);
  const Message *message = message_of(model, subject);
  int receiver = now->actors[message->to];
  if (type == CHANGES_RECEIVER) return put(attempt, receiver, subject) != receiver;
  bool is_in_flight = count_of(actor_of(attempt, receiver).inbox, subject) > type - IS_IN_FLIGHT;
  if (is_in_flight) note_withheld(attempt, message);
  return is_in_flight;
}

/* Answers a question, and records that the closure in the making depends on it. */
static bool is_true(Attempt *attempt, enum Question type, int subject) {
  int question = subject * QUESTION_TYPES + type;
  APPEND(&attempt->pool, attempt->asked, question);
  return answer(attempt, question);
}

static bool is_enabled(Attempt *attempt, const Move *move) {
  return move->guard_node == NONE || is_true(attempt, IS_NODE_UP, move->guard_node) == move->guard_is_up;
}

/* Returns the effect of a step on the other nodes and the observers; NONE if the step is silent. */
static int effect_of(Attempt *attempt, const Step *step) {
  const Move *move = step->move;
  bool is_loud = move->flags & LOUD;
  bool has_event = move->event != NO_EVENT && (is_loud || is_true(attempt, CHANGES_MEMORY, move->event));
  bool is_silent = !is_loud && !has_event && !consumes_loudly(attempt, step->label);
  Span sent = sent_by(move);
  attempt->sent.count = 0;
  for (int i = 0; i < sent.count; i++) {
    const Message *about = message_of(attempt->model, sent.items[i]);
    if (about->to == about->sender || !is_true(attempt, CHANGES_RECEIVER, sent.items[i])) continue;
    is_silent = false; /* also if it is withheld now, since later it might be sent */
    bool is_withheld = move->flags & RESENDS && about->link != SET &&
                       is_true(attempt, IS_IN_FLIGHT + move->copy_limit - 1, sent.items[i]);
    if (!is_withheld) APPEND(&attempt->pool, attempt->sent, sent.items[i]);
  }
  if (is_silent) return NONE;
  return intern_effect(attempt, has_event ? move->event : NO_EVENT, span_of(&attempt->sent));
}

static void add_member(Attempt *attempt, Member member, Exit arrival) {
  Pool *pool = &attempt->pool;
  int number = look_up(&attempt->member_numbers, pair(member.actor, member.left));
  if (number == NONE)
    number = store(pool, &attempt->member_numbers, pair(member.actor, member.left), attempt->member_numbers.count);
  if (!mark(pool, &attempt->seen_members, number)) return;
  APPEND(pool, attempt->members, member);
  APPEND(pool, attempt->arrivals, arrival);
}

/* Computes a closure into `members`, `arrivals` and `exits`, by breadth-first search. */
static void explore_closure(Attempt *attempt, Member first) {
  attempt->members.count = attempt->arrivals.count = attempt->exits.count = 0;
  clear_marks(&attempt->seen_members);
  add_member(attempt, first, (Exit){NONE, NULL, NONE});
  for (int i = 0; i < attempt->members.count; i++) {
    Steps steps = steps_of(attempt, attempt->members.items[i]);
    add_work(attempt->model, steps.count);
    for (const Step *step = steps.items; step < steps.items + steps.count; step++) {
      if (!is_enabled(attempt, step->move)) continue;
      Exit exit = {i, step, effect_of(attempt, step)};
      if (exit.effect == NONE) add_member(attempt, (Member){step->actor, step->left}, exit);
      else APPEND(&attempt->pool, attempt->exits, exit);
    }
  }
}

static int add_closure(Attempt *attempt, const Member *members, int member_count, const Exit *exits, int exit_count) {
  const Exit *kept = keep(&attempt->pool, exits, exit_count * sizeof(Exit));
  Closure closure = {members, member_count, kept, exit_count, NONE, NONE};
  APPEND(&attempt->pool, attempt->closures, closure);
  return attempt->closures.count - 1;
}

/* The cache. */

typedef int (*MakeClosure)(Attempt *attempt, Member first);

static int add_branch(Attempt *attempt, int question, int first_next) {
  Branch branch = {question, {first_next, NONE}};
  APPEND(&attempt->pool, attempt->branches, branch);
  return attempt->branches.count - 1;
}

/* Returns the number of a closure from a decision tree, or makes and adds it. `make` is deterministic, so the questions
   that it asks begin with those on the path that the tree has for the same answers. */
static int cached_closure(Attempt *attempt, Map *trees, MakeClosure make, Member first) {
  Pool *pool = &attempt->pool;
  int asked_before = attempt->asked.count;
  int parent = NONE, branch = look_up(trees, pair(first.actor, first.left));
  bool last_answer = false;
  while (branch != NONE && attempt->branches.items[branch].question != NONE) {
    int question = attempt->branches.items[branch].question;
    APPEND(pool, attempt->asked, question);
    last_answer = answer(attempt, question);
    parent = branch;
    branch = attempt->branches.items[branch].next[last_answer];
  }
  if (branch != NONE) return attempt->branches.items[branch].next[0];

  int asked_on_path = attempt->asked.count;
  int closure = make(attempt, first);

  /* Extend the path by the questions that are not on it, in order, and drop the repeated ones from `asked`. */
  List *asked = &attempt->asked;
  int distinct_end = asked_before;
  clear_marks(&attempt->asked_questions);
  for (int i = asked_before; i < asked->count; i++)
    if (mark(pool, &attempt->asked_questions, asked->items[i])) asked->items[distinct_end++] = asked->items[i];
  asked->count = distinct_end;
  for (int i = asked_on_path; i <= asked->count; i++) {
    bool is_leaf = i == asked->count;
    branch = is_leaf ? add_branch(attempt, NONE, closure) : add_branch(attempt, asked->items[i], NONE);
    if (parent == NONE) store(pool, trees, pair(first.actor, first.left), branch);
    else attempt->branches.items[parent].next[last_answer] = branch;
    parent = branch;
    if (!is_leaf) last_answer = answer(attempt, asked->items[i]);
  }
  return closure;
}

static int make_full_closure(Attempt *attempt, Member first) {
  explore_closure(attempt, first);
  int count = attempt->members.count;
  const Member *members = keep(&attempt->pool, attempt->members.items, count * sizeof(Member));
  return add_closure(attempt, members, count, attempt->exits.items, attempt->exits.count);
}

static int full_closure(Attempt *attempt, Member first) {
  return cached_closure(attempt, &attempt->trees[0], make_full_closure, first);
}

/* Pruning. An exit is needless if another one, followed by silent steps, does at least the same. This keeps crashes and
   counted votes that an exit does not need out of the stored states. */

static bool member_covers(const Attempt *attempt, Member larger, Member smaller) {
  return covers(attempt, larger.actor, smaller.actor) && has_at_least(attempt->model, larger.left, smaller.left);
}

static Member target_of(const Exit *exit) { return (Member){exit->step->actor, exit->step->left}; }

/* `closure` caches the number of the closure after `larger`. */
static bool exit_covers(Attempt *attempt, const Exit *larger, int *closure, const Exit *smaller) {
  add_work(attempt->model, 1);
  if (!covers(attempt, larger->effect, smaller->effect)) return false;
  if (!has_at_least(attempt->model, larger->step->left, smaller->step->left)) return false;
  if (member_covers(attempt, target_of(larger), target_of(smaller))) return true;
  if (*closure == NONE) *closure = full_closure(attempt, target_of(larger));
  Closure after = attempt->closures.items[*closure];
  add_work(attempt->model, after.member_count / 4);
  for (int i = 0; i < after.member_count; i++)
    if (member_covers(attempt, after.members[i], target_of(smaller))) return true;
  return false;
}

static int make_pruned_closure(Attempt *attempt, Member first) {
  int number = full_closure(attempt, first);
  Closure full = attempt->closures.items[number];
  attempt->kept_exits.count = attempt->exit_closures.count = 0;
  for (const Exit *exit = full.exits; exit < full.exits + full.exit_count; exit++) {
    Exit *kept = attempt->kept_exits.items;
    int *kept_closures = attempt->exit_closures.items;
    bool is_needless = false;
    for (int i = 0; i < attempt->kept_exits.count && !is_needless; i++)
      is_needless = exit_covers(attempt, &kept[i], &kept_closures[i], exit);
    if (is_needless) continue;

    int own_closure = NONE, remaining = 0;
    for (int i = 0; i < attempt->kept_exits.count; i++) {
      if (exit_covers(attempt, exit, &own_closure, &kept[i])) continue;
      kept[remaining] = kept[i];
      kept_closures[remaining++] = kept_closures[i];
    }
    attempt->kept_exits.count = attempt->exit_closures.count = remaining;
    APPEND(&attempt->pool, attempt->kept_exits, *exit);
    APPEND(&attempt->pool, attempt->exit_closures, own_closure);
  }
  return add_closure(attempt, full.members, full.member_count, attempt->kept_exits.items, attempt->kept_exits.count);
}

/* Returns the number of the closure of a node in `now`, without its needless exits. */
static int closure_of(Attempt *attempt, int node) {
  Member first = {attempt->now.actors[node], attempt->now.left};
  attempt->asked.count = 0;
  return cached_closure(attempt, &attempt->trees[1], make_pruned_closure, first);
}
