SECRET_KEY = "secret"
INSTALLED_APPS = ["club", "django.contrib.contenttypes"]
ROOT_URLCONF = "club.views"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {
    "default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db.sqlite3", "OPTIONS": {"timeout": 5}}
}
