/* The states that a box stands for: one choice for each node, within the budgets. */

/* Where silent steps can take a node, or a step from there: the locals before and after, its event, and the budgets
   that are left. After a step of the network, the local is NONE. For a promise, the locals are replaced by what it
   reads of them. */
typedef struct { int before, after, event, left; } Choice;
typedef struct { const Choice *items; int count; } Choices;
enum { CHOICE_INTS = sizeof(Choice) / sizeof(int) };

static Choices choices_of(const Attempt *attempt, int list) {
  Span values = attempt->choice_lists.values.items[list];
  return (Choices){(const Choice *)values.items, values.count / CHOICE_INTS};
}

static void add_choice(Attempt *attempt, Choice choice) {
  for (int i = 0; i < CHOICE_INTS; i++) APPEND(&attempt->pool, attempt->choices, ((int *)&choice)[i]);
}

static bool differ_only_in_budgets(const Choice *choice, const Choice *other) {
  return choice->before == other->before && choice->after == other->after && choice->event == other->event;
}

static int compare_choices(const void *first, const void *second) {
  const Choice *choice = first, *other = second;
  if (choice->before != other->before) return choice->before - other->before;
  if (choice->after != other->after) return choice->after - other->after;
  if (choice->event != other->event) return choice->event - other->event;
  return other->left - choice->left;
}

/* Numbers the choices that were added, without those that another one equals with at least the same budgets left. */
static int intern_choices(Attempt *attempt) {
  Choice *choices = (Choice *)attempt->choices.items;
  int count = attempt->choices.count / CHOICE_INTS, kept = 0;
  attempt->choices.count = 0;
  add_work(attempt->model, count);
  if (count) qsort(choices, count, sizeof(Choice), compare_choices);
  for (int i = 0; i < count; i++) {
    bool is_needless = false;
    for (int k = kept - 1; k >= 0 && !is_needless && differ_only_in_budgets(&choices[k], &choices[i]); k--)
      is_needless = has_at_least(attempt->model, choices[k].left, choices[i].left);
    if (!is_needless) choices[kept++] = choices[i];
  }
  return number_of(&attempt->pool, &attempt->choice_lists, (Span){(const int *)choices, kept * CHOICE_INTS});
}

typedef struct Combination {
  Attempt *attempt;
  int lists[MAX_NODES];
  int full_budgets; /* those of the box, from which each node's choice was computed on its own */
  Choice chosen[MAX_NODES];
  bool (*visit)(struct Combination *combination, int left);
  void *context;
} Combination;

/* Visits the combinations for the nodes from `node` on, until a visit returns true; returns whether one did. */
static bool visit_combinations(Combination *combination, int node, int left) {
  Model *model = combination->attempt->model;
  add_work(model, 1);
  if (node == model->nodes) return combination->visit(combination, left);
  Choices choices = choices_of(combination->attempt, combination->lists[node]);
  for (int i = 0; i < choices.count; i++) {
    int rest = spend(model, left, combination->full_budgets - choices.items[i].left);
    combination->chosen[node] = choices.items[i];
    if (rest != NONE && visit_combinations(combination, node + 1, rest)) return true;
  }
  return false;
}
