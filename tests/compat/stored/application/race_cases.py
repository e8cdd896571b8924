"""A Flask application with a lost update, and its test. Accepted findings quote its lines, so do not edit them."""

import flask
from scenarios import sql

app = flask.Flask(__name__)


@app.post("/like")
def like():
    likes = sql("SELECT likes FROM post WHERE id = 1")
    sql(f"UPDATE post SET likes = {likes + 1} WHERE id = 1")
    return {}


def test_like():
    sql("CREATE TABLE post (id int PRIMARY KEY, likes int); INSERT INTO post VALUES (1, 0)")
    assert app.test_client().post("/like").status_code == 200
