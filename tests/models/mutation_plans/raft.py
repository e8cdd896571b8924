from testkit.library_copies import Case
from testkit.library_mutants import DirectedRun, Plan


def elect(candidate, *voters):
    votes = [f"{voter} vote {candidate}, {candidate} count_vote {voter}" for voter in voters]
    return ", ".join([f"{candidate} stand_for_election", *votes])


OLD_APPEND = f"""
    {elect("S1", "S2")}, S1 take_command, S1 take_command, S2 append S1, S1 note_success S2, S2 append S1,
    {elect("S2", "S3")}
"""
OLD_ACKNOWLEDGEMENT = f"""
    {elect("S1", "S2", "S3")}, S1 take_command, S1 take_command, S2 append S1,
    {elect("S3", "S4", "S5")}, S3 take_command, S1 append S3, S4 append S3,
    {elect("S1", "S4", "S5")}, S1 take_command, S4 append S1, S1 note_success S4, S1 note_success S2, S3 vote S1,
    {elect("S3", "S2", "S5")}
"""
REPEATED_REJECTION = f"""
    {elect("S1", "S2")}, S1 take_command, S2 append S1, S1 note_success S2,
    {elect("S2", "S3")}, S2 take_command, S3 append S2, S2 note_failure S3, S2 note_failure S3, S3 append S2,
    {elect("S3", "S1")}
"""
FIGURE_8 = f"""
    {elect("S1", "S2")}, S1 take_command,
    {elect("S2", "S3")}, S2 take_command, S1 vote S2,
    {elect("S1", "S3")}, S3 append S1, S1 note_failure S3, S3 append S1, S1 note_success S3, S2 vote S1,
    {elect("S2", "S3")}
"""

PLAN = Plan(
    "raft",
    classes=["Server"],
    cases=[
        Case(terms=1, bystanders=1, crashes=1, restarts=1),
        Case(entries=0),
        Case(turns=True, bystanders=1, crashes=1, restarts=1),
        Case(servers=4, bystanders=2, terms=1, entries=0),
        Case(servers=2, entries=0, refusals=True),
        Case(servers=2, bystanders=1, terms=1, heartbeats=1, network="bag", losses=1),
    ],
    directed={
        "Server.merged: guard not self.has(index, entry.term)": DirectedRun(
            "leader completeness", Case(entries=2), OLD_APPEND
        ),
        "Server.note_success: guard answer.term != self.term": DirectedRun(
            "leader completeness", Case(servers=5, terms=4, entries=2), OLD_ACKNOWLEDGEMENT
        ),
        "Server.note_failure: guard answer.index == one.next - 1 > one.match": DirectedRun(
            "leader completeness", Case(terms=3, entries=2), REPEATED_REJECTION
        ),
        "Server.commit_what_is_stored: guard self.may_commit(self.log[index - 1])": DirectedRun(
            "leader completeness", Case(terms=4), FIGURE_8
        ),
    },
    survivors={
        "Server.vote: guard server != self": "The further step changes nothing.",
        "Server.vote: guard self.refuses": "Replies to an outdated term are optional.",
        "Server.vote: send refusal": "Replies to an outdated term are optional.",
        "Server.unless_nothing_changed: guard self != before": "The further step changes nothing.",
        "Server.take_command: guard len(self.log) < self.most_entries": "This only bounds the model.",
        "Server.repeat: guard self.state is State.LEADER": "Only a leader has followers to send to.",
        "Server.repeat: guard self.beats < self.heartbeats": "This only bounds the model.",
        "Server.send_empty_heartbeat: idle": "A repeated append serves as a heartbeat.",
        "Server.send_empty_heartbeat: guard self.beats < self.heartbeats": "This only bounds the model.",
        "Server.send_empty_heartbeat: guard any((one.next <= len(self.log) for one in self.progress))": (
            "A further append is harmless."
        ),
        "Server.append: guard server.state is State.CANDIDATE": "Any other receiver is a follower already.",
        "Server.append: guard self.refuses": "Replies to an outdated term are optional.",
        "Server.append: send refusal": "Replies to an outdated term are optional.",
        "Server.note_success: guard leader.commit > self.commit": "A further append is harmless.",
        "Server.note_success: guard match < len(self.log)": "A further append is harmless.",
        "Server.note_success: guard leader != self": "A further append is harmless.",
        "Server.note_success: send leader.missing": (
            "Each entry was sent when it was appended, and heartbeats repeat it."
        ),
        "Server.note_failure: guard answer.term != self.term": (
            "An old rejection only makes the leader send more entries."
        ),
    },
    broken_by={
        "leader append only": Case(variant="no-step-down", entries=1, turns=True, bystanders=1),
    },
)
