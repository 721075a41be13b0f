"""A ticket shop that holds an order's seats for ten minutes. Needs PostgreSQL, requirements.txt and CHARGES_URL."""

import os

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "mysite.settings")
    execute_from_command_line()
