"""Explains what the shim has refused."""

import textwrap

from .shim import Page, Refusal, Role

_SERVERS = {
    Refusal.POSTGRES: "a PostgreSQL server",
    Refusal.REDIS: "a Redis server",
    Refusal.ENCRYPTED: "an encrypted service that may be PostgreSQL or Redis",
}


def explain_refusal(page: Page, who: str) -> str:
    """Return the error message for the refusal in a page, or "" if there is none."""
    if not (what := page.refused.decode(errors="replace")):
        return ""
    if page.refusal == Refusal.PROGRAM:
        return (
            f"{who} tried to start {what}, whose clock and connections cannot be controlled: it is linked "
            f"statically or not with glibc, is written in Go, or changes its user. It was not started. Run it "
            f"before verify(), or use another build of it."
        )
    if page.refusal == Refusal.TIMER:
        return (
            f"{who} called {what}, whose timer would run in real time. Use a timeout, a sleep or setitimer(), "
            f"which follow the virtual clock."
        )
    if page.refusal == Refusal.FOLDER:
        return (
            f"{who} tried to rename the folder {what}. Actors change only private copies of files, and a folder "
            f"that existed before verify() is not copied. Create it inside the actor."
        )
    if page.refused_role == Role.SERVER:
        return textwrap.fill(
            f"The private server tried to connect to {what}, as for dblink, postgres_fdw, a subscription or "
            f"MIGRATE. It was stopped, since it may connect only to itself. Use the address in DATABASE_URL.",
            79,
        )
    if page.refusal == Refusal.ADDRESS:
        return (
            f"{who} tried to reach {what}, which is not a server of everyway.live. Take addresses from "
            f"DATABASE_URL, PGHOST and REDIS_URL, and replace other services with live.service(). If the "
            f"application reads the variables on import, set everyway_live in pytest's configuration."
        )
    attempt = (
        f"start {what} with the URL of a server that everyway.live did not start"
        if page.refusal == Refusal.URL
        else f"use {_SERVERS[page.refusal]} at {what}, which everyway.live did not start"
    )
    if page.redirects:
        return textwrap.fill(
            f"{who} tried to {attempt}. It was stopped before it sent anything. Under --races, use port 5432 for "
            f"PostgreSQL and 6379 for Redis, with any host and without TLS; these lead to the private servers.",
            79,
        )
    paragraphs = [
        f"{who} tried to {attempt}. It was stopped before it sent anything. If the application reads DATABASE_URL, "
        f"REDIS_URL or PGHOST on import, add this line to pytest's configuration, which sets them first:",
        "    everyway_live = postgres redis",
        "The application must prefer these variables to its .env and settings files. In Django's DATABASES, leave "
        "HOST and PORT empty.",
    ]
    return "\n".join(
        textwrap.fill(one, 79, break_long_words=False, break_on_hyphens=False) for one in paragraphs
    )
