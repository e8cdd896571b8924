// An actor that is not Python. It finds the server through PGHOST.
const { Client } = require("pg");

(async () => {
  const db = new Client();
  await db.connect();
  await db.query("BEGIN");
  const { rows } = await db.query(`SELECT cents FROM account WHERE id = 1 ${process.argv[2]}`);
  await db.query("UPDATE account SET cents = $1 WHERE id = 1", [rows[0].cents + 1]);
  await db.query("COMMIT");
  await db.end();
  await new Promise((done) => setTimeout(done, 3600 * 1000));
  console.log(new Date().toISOString().slice(0, 16));
})();
