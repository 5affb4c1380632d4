import os

from psycopg.conninfo import conninfo_to_dict

connection = conninfo_to_dict(os.environ["DATABASE_URL"])
INSTALLED_APPS = ["shop"]
DATABASES = {
    "default": {"ENGINE": "django.db.backends.postgresql", "NAME": connection.pop("dbname"), "OPTIONS": {**connection, "pool": True}},
}
