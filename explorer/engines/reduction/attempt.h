/* The data of one attempt. An attempt rests on guesses, and is thrown away if one of them turns out to be wrong. */

/* An *actor* is a local with its inbox. The messages of ordered links come first, by link, and then the others, sorted.
   The effect of a step on others is stored in the same way, with its event in place of the local. */
typedef struct {
  int local;
  Span inbox;
  int key;     /* the number of the local with the ordered messages: what must be equal for covering */
  Span loose;  /* the other messages, of which a covering actor may have more */
  Key summary; /* a Bloom filter of `loose` */
} Actor;

/* Identifies a step for Python, which repeats it on the reference semantics. */
typedef struct {
  int move;    /* the number of a move, or a Marker */
  int subject; /* the message, or for RENAMED the permutation */
  int copy;    /* how many equal messages are before it in the inbox */
} Label;
enum Marker { LOST = -1, DUPLICATED = -2, DROPPED = -3, RENAMED = -4 };

/* A step of one actor. */
typedef struct {
  int actor, left; /* afterwards */
  const Move *move;
  Label label;
} Step;
typedef struct { const Step *items; int count; } Steps;

/* An actor that silent steps lead to, with the budgets that they leave. */
typedef struct { int actor, left; } Member;

/* A step that is not silent, from a member of a closure. */
typedef struct {
  int member; /* its position in the closure */
  const Step *step;
  int effect; /* numbered like an actor */
} Exit;

/* What an actor can do by silent steps, and by one further step. */
typedef struct {
  const Member *members;
  int member_count;
  const Exit *exits;
  int exit_count;
  int situations, changes; /* for promises: lists of Choices (promises.h); NONE until they are needed */
} Closure;

/* A node of a decision tree over questions about the rest of the state. */
typedef struct {
  int question; /* NONE in a leaf */
  int next[2];  /* by the answer; in a leaf, the first is the number of a closure */
} Branch;

typedef struct {
  int actors[MAX_NODES];
  int memory, left;
} State;

typedef struct {
  State state;
  bool is_covered;
  /* How it was reached: `exit` of `node` from `parent`, and then `permutation`. The parent of a start is NONE. */
  int parent, node, permutation;
  const Exit *exit;
} Stored;

/* The uncovered states with one key form an antichain, which may be long. Most of its entries can be told from a new
   state without a look at the stored state. */
typedef struct {
  Key summary; /* of all actors */
  int left, state;
} Rival;
typedef VECTOR(Rival) Antichain;

/* An expanded state. It stands for each choice of one member from each closure that the budgets allow. */
typedef struct {
  int state;
  const int *closures;
} Box;

typedef struct { State state; int permutation; Key summary; } Image;

typedef struct {
  Model *model;
  Pool pool;

  /* dead_messages.h */
  Map dead, removed; /* pairs of a message and a local */
  List reached, reached_from;
  Marks reached_locals;

  /* actors.h */
  Numbering contents, keys;
  VECTOR(Actor) actors;
  List content, inbox, renamed_inbox, own_inbox, changed_inbox;
  Map puts, actor_images, step_lists;
  VECTOR(Steps) steps;
  VECTOR(Step) new_steps;
  Map used_moves;

  /* closures.h */
  State now;        /* the state whose closures are computed */
  Map loud_kinds;   /* the model's `withheld_kinds` when the attempt began */
  bool has_withheld; /* whether a step has withheld a copy of a message */
  bool is_outdated; /* whether there are more by now */
  List asked, sent;
  Marks asked_questions;
  VECTOR(Branch) branches;
  Map trees[2];
  VECTOR(Closure) closures;
  Map member_numbers;
  Marks seen_members;
  VECTOR(Member) members;
  VECTOR(Exit) arrivals; /* the silent step by which each of `members` was found */
  VECTOR(Exit) exits, kept_exits;
  List exit_closures;

  /* states.h */
  VECTOR(Stored) stored;
  Numbering state_keys;
  VECTOR(Antichain) antichains;
  Index queues; /* by the number of faults left */
  List queue_heads;
  VECTOR(Box) boxes;
  VECTOR(Image) images;
  List ties;

  /* promises.h and coverage.h */
  Numbering choice_lists;
  List choices, result;
  Index boxes_by_closure, closures_by_local;
  int indexed_boxes;
  Map covering_lists;
} Attempt;
