/* Actors: their normal form, covering, and their steps.

   One actor *covers* another if both have the same local and the same queues, and it has at least the same messages on
   unordered links. It can then do whatever the other can, with the same effect. */

/* More messages on bags and queues than this are taken as a sign that they grow without bound. */
enum { MAX_INBOX = 100 };

static Actor actor_of(const Attempt *attempt, int actor) { return attempt->actors.items[actor]; }

/* The order in an inbox. Messages of one queue have equal ranks, and keep their order. */
static Key rank_of(Model *model, int message) {
  const Message *about = message_of(model, message);
  return is_ordered(about) ? pair(0, about->to * MAX_NODES + about->sender) : pair(1, message);
}

/* Numbers a local or an event with some messages. */
static int intern_content(Attempt *attempt, int head, Span messages) {
  Model *model = attempt->model;
  Pool *pool = &attempt->pool;
  List *content = &attempt->content;
  int ordered_count = 0, consumable_count = 0;
  content->count = 0;
  APPEND(pool, *content, head);
  for (int i = 0; i < messages.count; i++) { /* insertion sort: most inboxes are nearly sorted */
    int message = messages.items[i], place = content->count;
    const Message *about = message_of(model, message);
    Key rank = rank_of(model, message);
    while (place > 1 && rank_of(model, content->items[place - 1]) > rank) place--;
    if (about->link == SET && place > 1 && content->items[place - 1] == message) continue;
    APPEND(pool, *content, message);
    memmove(content->items + place + 1, content->items + place, (content->count - 1 - place) * sizeof(int));
    content->items[place] = message;
    ordered_count += is_ordered(about);
    consumable_count += about->link != SET;
  }
  if (consumable_count > MAX_INBOX) fail(&model->allocator, INBOX_TOO_LONG);
  add_work(model, content->count);

  int number = number_of(pool, &attempt->contents, span_of(content));
  if (number == attempt->actors.count) {
    Span all = attempt->contents.values.items[number];
    Actor actor = {.local = head, .inbox = {all.items + 1, all.count - 1}};
    actor.key = number_of(pool, &attempt->keys, (Span){all.items, 1 + ordered_count});
    actor.loose = (Span){actor.inbox.items + ordered_count, actor.inbox.count - ordered_count};
    for (int i = 0; i < actor.loose.count; i++) actor.summary |= (Key)1 << actor.loose.items[i] % 64;
    APPEND(pool, attempt->actors, actor);
  }
  return number;
}

/* Numbers a local with an inbox, from which it removes the dead messages. */
static int intern_actor(Attempt *attempt, int local, Span messages) {
  List *live = &attempt->inbox;
  live->count = 0;
  for (int i = 0; i < messages.count; i++) {
    int message = messages.items[i];
    if (message_of(attempt->model, message)->is_removable && is_dead(attempt, message, local))
      store(&attempt->pool, &attempt->removed, pair(message, local), true);
    else
      APPEND(&attempt->pool, *live, message);
  }
  return intern_content(attempt, local, span_of(live));
}

/* Effects have negative heads, which sets them apart from actors. */
static int intern_effect(Attempt *attempt, int event, Span sent) { return intern_content(attempt, -1 - event, sent); }
static int event_of(Actor effect) { return -1 - effect.local; }

static bool covers(const Attempt *attempt, int larger, int smaller) {
  if (larger == smaller) return true;
  const Actor *more = &attempt->actors.items[larger], *less = &attempt->actors.items[smaller];
  if (more->key != less->key || less->summary & ~more->summary) return false;
  int matched = 0; /* both are sorted */
  for (int i = 0; i < more->loose.count && matched < less->loose.count; i++)
    matched += more->loose.items[i] == less->loose.items[matched];
  return matched == less->loose.count;
}

static void assign(Pool *pool, List *list, Span values) {
  list->count = 0;
  for (int i = 0; i < values.count; i++) APPEND(pool, *list, values.items[i]);
}

/* Returns an actor after a message was sent to it. */
static int put(Attempt *attempt, int actor, int message) {
  int after = look_up(&attempt->puts, pair(actor, message));
  if (after != NONE) return after;
  Actor before = actor_of(attempt, actor);
  assign(&attempt->pool, &attempt->own_inbox, before.inbox);
  APPEND(&attempt->pool, attempt->own_inbox, message);
  after = intern_actor(attempt, before.local, span_of(&attempt->own_inbox));
  return store(&attempt->pool, &attempt->puts, pair(actor, message), after);
}

static int renamed_actor(Attempt *attempt, int actor, int permutation) {
  if (!permutation) return actor;
  int image = look_up(&attempt->actor_images, pair(actor, permutation));
  if (image != NONE) return image;
  Actor original = actor_of(attempt, actor);
  List *inbox = &attempt->renamed_inbox;
  assign(&attempt->pool, inbox, original.inbox);
  for (int i = 0; i < inbox->count; i++)
    inbox->items[i] = renamed(attempt->model, SWAP_MESSAGE, inbox->items[i], permutation);
  image = intern_actor(attempt, renamed(attempt->model, SWAP_LOCAL, original.local, permutation), span_of(inbox));
  return store(&attempt->pool, &attempt->actor_images, pair(actor, permutation), image);
}

/* The steps of an actor. */

static Span sent_by(const Move *move) { return (Span){(const int *)(move + 1), move->sent_count}; }

/* Adds the step for a move to `new_steps`. `rest` is the inbox without what the move consumes. */
static void add_step(Attempt *attempt, Member from, const Move *move, Label label, Span rest) {
  Model *model = attempt->model;
  int left = spend(model, from.left, move->cost);
  if (left == NONE) return;
  if (label.move >= 0) store(&attempt->pool, &attempt->used_moves, label.move, true);

  List *inbox = &attempt->own_inbox;
  assign(&attempt->pool, inbox, rest);
  Span sent = sent_by(move);
  bool sends_to_others = false;
  for (int i = 0; i < sent.count; i++) {
    const Message *about = message_of(model, sent.items[i]);
    bool is_withheld = move->flags & RESENDS && count_of(rest, sent.items[i]) >= move->copy_limit;
    if (about->to != about->sender) sends_to_others = true;
    else if (!is_withheld) APPEND(&attempt->pool, *inbox, sent.items[i]);
    else if (about->link != SET) attempt->has_withheld = true;
  }
  add_edge(model, actor_of(attempt, from.actor).local, move->after);
  Step step = {intern_actor(attempt, move->after, span_of(inbox)), left, move, label};

  /* A step that leads to a covered actor and affects nobody else adds nothing. This removes the losses, the drops and
     the ignored deliveries on a bag: not delivering the message at all covers them. */
  if (move->event != NO_EVENT || sends_to_others || !covers(attempt, from.actor, step.actor))
    APPEND(&attempt->pool, attempt->new_steps, step);
}

static void add_moves(Attempt *attempt, Member from, int trigger, Span rest) {
  Span moves = cached_answer(attempt->model, MOVES, actor_of(attempt, from.actor).local, trigger);
  for (const int *next = moves.items; next < moves.items + moves.count;) {
    const Move *move = (const Move *)next;
    add_step(attempt, from, move, (Label){move->number, trigger, 0}, rest);
    next = sent_by(move).items + move->sent_count;
  }
}

/* Adds a step of the network, which leaves the local as it is. */
static void add_network_step(Attempt *attempt, Member from, NetworkMove kind, Label label, Span inbox) {
  Move move = {NONE, actor_of(attempt, from.actor).local, kind.cost, kind.event, kind.flags, NONE, false, 0, 0};
  add_step(attempt, from, keep(&attempt->pool, &move, sizeof move), label, inbox);
}

/* Returns an inbox in which the messages from position `begin` up to `end` are replaced by copies of the first. */
static Span spliced(Attempt *attempt, Span inbox, int begin, int end, int copies) {
  List *changed = &attempt->changed_inbox;
  assign(&attempt->pool, changed, (Span){inbox.items, begin});
  for (int i = 0; i < copies; i++) APPEND(&attempt->pool, *changed, inbox.items[begin]);
  for (int i = end; i < inbox.count; i++) APPEND(&attempt->pool, *changed, inbox.items[i]);
  return span_of(changed);
}

static void add_steps_for_message(Attempt *attempt, Member from, int place) {
  Model *model = attempt->model;
  Actor actor = actor_of(attempt, from.actor);
  Span inbox = actor.inbox;
  int message = inbox.items[place];
  const Message *about = message_of(model, message);
  Key rank = rank_of(model, message);
  /* The head of a queue, or the first of equal messages elsewhere. */
  bool is_deliverable = place == 0 || rank_of(model, inbox.items[place - 1]) != rank;
  if (!is_deliverable && !is_ordered(about)) return;

  int copy = 0;
  for (int i = 0; i < place; i++) copy += inbox.items[i] == message;
  int lost_end = place + 1; /* with a message, a connection loses all later ones */
  while (about->link == CONNECTION && lost_end < inbox.count && rank_of(model, inbox.items[lost_end]) == rank)
    lost_end++;

  if (is_deliverable && cached_number(model, IS_UP, actor.local, 0)) {
    add_moves(attempt, from, message, about->link == SET ? inbox : spliced(attempt, inbox, place, place + 1, 0));
  } else if (is_deliverable && has_at_least(model, from.left, about->drop.cost)) {
    NetworkMove drop = {0, about->drop.event, about->drop.flags}; /* it needs a restart to be left, but spends none */
    Span shorter = spliced(attempt, inbox, place, lost_end, 0);
    add_network_step(attempt, from, drop, (Label){DROPPED, message, copy}, shorter);
  }
  if (has_at_least(model, from.left, about->loss.cost)) {
    Span shorter = spliced(attempt, inbox, place, lost_end, 0);
    add_network_step(attempt, from, about->loss, (Label){LOST, message, copy}, shorter);
  }
  if (has_at_least(model, from.left, about->duplicate.cost)) {
    Span longer = spliced(attempt, inbox, place, place + 1, 2);
    add_network_step(attempt, from, about->duplicate, (Label){DUPLICATED, message, copy}, longer);
  }
}

static Steps steps_of(Attempt *attempt, Member from) {
  int number = look_up(&attempt->step_lists, pair(from.actor, from.left));
  if (number != NONE) return attempt->steps.items[number];
  Span inbox = actor_of(attempt, from.actor).inbox;
  attempt->new_steps.count = 0;
  add_moves(attempt, from, SPONTANEOUS, inbox);
  for (int place = 0; place < inbox.count; place++) add_steps_for_message(attempt, from, place);
  int count = attempt->new_steps.count;
  Steps steps = {keep(&attempt->pool, attempt->new_steps.items, count * sizeof(Step)), count};
  APPEND(&attempt->pool, attempt->steps, steps);
  store(&attempt->pool, &attempt->step_lists, pair(from.actor, from.left), attempt->steps.count - 1);
  return steps;
}
