import os

from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, scoped_session, sessionmaker

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"), pool_size=4, max_overflow=0)
Session = scoped_session(sessionmaker(engine))


class Base(DeclarativeBase):
    pass


class Receipt(Base):
    __tablename__ = "worker_receipts"
    number: Mapped[int] = mapped_column(primary_key=True)


def save(job):
    Session.add(Receipt(number=job.args["number"]))


def fail(job):
    save(job)
    Session.flush()
    raise RuntimeError("out of paper")


HANDLERS = {"save": save, "fail": fail}
