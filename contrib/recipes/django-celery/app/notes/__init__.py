"""A site that stores notes, and counts their words in the background."""

import os

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "notes.settings")
