"""The column ``name`` becomes ``full_name``, while two versions of the code run side by side.

everyway check examples/roll_out/roll_out.py
everyway check examples/roll_out/roll_out.py --variant in-steps
everyway check examples/roll_out/roll_out.py --variant with-copy
"""

from everyway import Shared, action, always, each

SERVERS = ("S1", "S2")
READS = {"old": "name", "both": "name", "switched": "full_name", "new": "full_name"}
WRITES = {
    "old": ["name"],
    "both": ["name", "full_name"],
    "switched": ["name", "full_name"],
    "new": ["full_name"],
}


@always
def everybody_sees_what_was_saved(now):
    """Every server reads the value that was saved last."""
    return all(now.column[READS[version]] == now.saved for version in now.runs.values())


class RollOut(Shared):
    """Servers are replaced one by one, so an old server misses what a new one has saved."""

    versions = ("old", "new")

    def variables(self):
        return {
            "runs": each(SERVERS, "old"),
            "column": each(["name", "full_name"], "Ann"),
            "saved": "Ann",
        }

    @action(server=SERVERS)
    def replace(self, now, server):
        """Upgrade a server that runs the oldest version."""
        at = [self.versions.index(version) for version in now.runs.values()]
        mine = self.versions.index(now.runs[server])
        if mine == min(at) and mine + 1 < len(self.versions):
            self.deploy(now, server, self.versions[mine + 1])

    def deploy(self, now, server, version):
        now.runs[server] = version

    @action(server=SERVERS)
    def save(self, now, server):
        if now.saved == "Ann":
            now.saved = "Bob"
            for column in WRITES[now.runs[server]]:
                now.column[column] = "Bob"

    def promises(self):
        return [everybody_sees_what_was_saved]


class InSteps(RollOut):
    """Three deployments: write both columns, read the new one, drop the old one. Old rows are still missed."""

    variant = "in-steps"
    versions = ("old", "both", "switched", "new")


class WithCopy(InSteps):
    """The fix: also copy the old rows before the new column is read."""

    variant = "with-copy"

    def deploy(self, now, server, version):
        if version == "switched":
            now.column["full_name"] = now.column["name"]
        super().deploy(now, server, version)
