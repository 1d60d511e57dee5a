"""Django's command-line utility."""

from django.core.management import execute_from_command_line

import notes  # noqa: F401 (selects the settings)

execute_from_command_line()
