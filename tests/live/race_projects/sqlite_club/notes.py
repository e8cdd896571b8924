"""A second application, on SQLAlchemy."""

from flask import Flask
from flask_sqlalchemy import SQLAlchemy

db = SQLAlchemy()


class Note(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    parent = db.Column(db.ForeignKey("note.id"))
    stars = db.Column(db.Integer, default=0)


def create_app(url):
    app = Flask(__name__)
    app.config["SQLALCHEMY_DATABASE_URI"] = url
    db.init_app(app)

    @app.post("/star")
    def star():
        db.session.get(Note, 1).stars += 1
        db.session.commit()
        return ""

    return app
