// A participant of two-phase commit, tested by the model: everyway conform 2pc --role participant ... > participant.json

import { conform } from "./conform.mjs";

class Participant {
  constructor(coordinator, disk) {
    Object.assign(this, { coordinator, disk, canCommit: true });
  }

  sendToCoordinator(type) {
    return [{ to: this.coordinator, message: { type } }];
  }

  receive({ type }) {
    const isDecided = ["COMMITTED", "ABORTED"].includes(this.disk.phase);
    if (type === "Prepare" && this.disk.phase === "INITIAL") {
      this.disk.phase = this.canCommit ? "PREPARED" : "ABORTED";
      return this.sendToCoordinator(this.canCommit ? "Yes" : "No");
    }
    if (type === "Commit" && !isDecided) this.disk.phase = "COMMITTED";
    if (type === "Abort" && !isDecided) this.disk.phase = "ABORTED";
    return [];
  }

  waitedTooLong() {
    if (this.disk.phase === "INITIAL") this.disk.phase = "ABORTED";
    return this.recover();
  }

  recover() {
    return this.disk.phase === "PREPARED" ? this.sendToCoordinator("Inquire") : [];
  }
}

conform(process.env.TESTS, (node, start) => {
  const disk = { phase: "INITIAL" };
  let participant = new Participant(start.coordinator, disk);
  return {
    receive: (message) => participant.receive(message),
    timeout: () => participant.waitedTooLong(),
    restart() {
      participant = new Participant(start.coordinator, disk);
      return participant.recover();
    },
    decide: ({ name }) => (participant.canCommit = name === "vote yes"),
    state: () => disk,
  };
});
