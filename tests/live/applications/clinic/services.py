import requests
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from .models import Doctor, Invoice, Patient


def go_off_call(engine, name):
    with Session(engine.execution_options(isolation_level="REPEATABLE READ")) as session:
        doctor = session.query(Doctor).filter_by(name=name).one()
        if session.query(Doctor).filter_by(ward=doctor.ward, on_call=True).count() > 1:
            doctor.on_call = False
        session.commit()


def give_leave_day(engine, giver, taker):
    with Session(engine) as session:
        first = session.get(Doctor, giver, with_for_update=True)
        second = session.get(Doctor, taker, with_for_update=True)
        first.leave_days -= 1
        second.leave_days += 1
        session.commit()


async def register(url, email):
    async with AsyncSession(create_async_engine(url)) as session:
        if await session.scalar(select(Patient).where(Patient.email == email)) is None:
            session.add(Patient(email=email))
            await session.commit()


def collect(engine, payments):
    with Session(engine) as session:
        for invoice in session.scalars(select(Invoice).where(Invoice.status == "due")):
            requests.post(f"{payments}/charges", json={"invoice": invoice.id, "cents": invoice.cents})
            invoice.status = "paid"
        session.commit()
