from sqlalchemy import Column, Text
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column


class Base(DeclarativeBase):
    pass


class Doctor(Base):
    __tablename__ = "doctors"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str]
    ward: Mapped[str] = mapped_column(default="north")
    on_call: Mapped[bool] = mapped_column(default=True)
    leave_days: Mapped[int] = mapped_column(default=20)


for name in ("title", "email", "phone", "pager", "licence", "speciality", "street", "city", "postcode"):
    setattr(Doctor, name, Column(Text, default=""))


class Patient(Base):
    __tablename__ = "patients"
    id: Mapped[int] = mapped_column(primary_key=True)
    email: Mapped[str] = mapped_column(unique=True)


class Invoice(Base):
    __tablename__ = "invoices"
    id: Mapped[int] = mapped_column(primary_key=True)
    cents: Mapped[int] = mapped_column(default=5000)
    status: Mapped[str] = mapped_column(default="due")
