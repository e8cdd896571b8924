// Runs the tests that `everyway conform` writes against an implementation in JavaScript.
//
// An implementation has a method for each event: receive(message, sender), timeout(name), choice(name), restart() and
// suspect(node). Each returns what it sends: [{to, message}, ...]. decide(reaction) selects the reaction to take
// when the model allows several, and state() returns the fields of the model's node that the implementation has.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { isDeepStrictEqual } from "node:util";

export function conform(file, make) {
  const { covers, tests } = JSON.parse(readFileSync(file, "utf8"));
  assert(covers.is_complete, `the tests cover only the first ${covers.states} states of the model`);
  for (const { name, node, start, in_order_to, stages } of tests) {
    test(name, () => {
      const implementation = make(node, start);
      const history = [];
      for (const stage of stages) {
        const wanted = stage.reactions[0];
        if (stage.reactions.length > 1) implementation.decide(wanted);
        const sends = deliver(implementation, stage);
        const state = implementation.state();
        history.push({ event: stage.event, message: stage.message, sends, state });
        const isRight =
          isDeepStrictEqual(inOrder(sends, in_order_to), inOrder(wanted.sends, in_order_to)) &&
          Object.entries(state).every(([field, value]) => isDeepStrictEqual(value, wanted.state[field]));
        assert(isRight, JSON.stringify({ history, model: wanted }, null, 1));
      }
    });
  }
}

function deliver(implementation, { event, message, from, name, node }) {
  return implementation[event](...[message, from, name, node].filter((value) => value !== undefined));
}

// The order of sent messages matters only for receivers with FIFO links.
function inOrder(sends, receivers) {
  const key = ({ to, message }) =>
    JSON.stringify(receivers.includes(to) ? [to] : [to, ...Object.entries(message).sort()]);
  return [...sends].sort((one, other) => (key(one) < key(other) ? -1 : key(one) > key(other) ? 1 : 0));
}
