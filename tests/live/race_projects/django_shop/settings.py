SECRET_KEY = "secret"
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "store"]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
ROOT_URLCONF = "store.views"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
MIGRATION_MODULES = dict.fromkeys(["auth", "contenttypes", "sessions"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "localhost",
        "USER": "shop",
        "PASSWORD": "secret",
        "NAME": "shop",
        "ATOMIC_REQUESTS": True,
    }
}
