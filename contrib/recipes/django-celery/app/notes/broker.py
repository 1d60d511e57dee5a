"""Celery's Redis transport, changed so that a stopping worker loses no task.

Kombu 5.2, as in Debian 12, closes its connection without reading the reply to its last BRPOP. A task
that was queued in that moment is lost, whatever stops the worker.
"""

from contextlib import suppress
from queue import Empty

from kombu.transport import redis


class Channel(redis.Channel):
    def close(self):
        if self._in_poll:
            with suppress(Empty, *self.connection_errors):
                self._brpop_read()  # requeues the task, because its consumer is gone
        super().close()


class Transport(redis.Transport):
    Channel = Channel
