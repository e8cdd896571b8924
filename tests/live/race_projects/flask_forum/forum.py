"""Each route under /racy/ has a race, and its twin under /safe/ has none."""

import os
import subprocess

import redis
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm.exc import StaleDataError

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = os.environ.get(
    "DATABASE_URL", "postgresql+psycopg2://localhost/forum"
)
db = SQLAlchemy(app)
queue = redis.Redis()


class Notifier:
    def notify(self, name):
        raise NotImplementedError


notifier = Notifier()


class Member(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    name = db.Column(db.Text, unique=True)


class Post(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    likes = db.Column(db.Integer, default=0)
    state = db.Column(db.Text, default="draft")


class Page(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    views = db.Column(db.Integer, default=0)
    version = db.Column(db.Integer)
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


@app.post("/racy/join/<name>")
def join(name):
    if db.session.query(Member).filter_by(name=name).first():
        return "taken", 400
    db.session.add(Member(name=name))
    db.session.commit()
    return "", 201


@app.post("/safe/join/<name>")
def join_or_refuse(name):
    try:
        return join(name)
    except IntegrityError:
        return "taken", 409


@app.post("/racy/like")
def like():
    post = db.session.query(Post).one()
    post.likes += 1
    db.session.commit()
    return ""


@app.post("/safe/like")
def count_optimistically():
    db.session.query(Page).one().views += 1
    try:
        db.session.commit()
    except StaleDataError:
        return "try again", 409
    return ""


def publish(post):
    if post.state == "draft":
        post.state = "public"
        db.session.commit()
        notifier.notify("readers")
        queue.rpush("jobs", "index")
    return ""


@app.post("/racy/publish")
def publish_unlocked():
    return publish(db.session.query(Post).one())


@app.post("/safe/publish")
def publish_locked():
    return publish(db.session.query(Post).with_for_update().one())


@app.post("/export")
def export():
    subprocess.run(["true"], check=True)
    return like()
