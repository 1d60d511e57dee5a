/*
 * query: many tasks query PostgreSQL through libpq, and share a few connections in a channel.
 *
 *	cc query.c $(pkg-config --cflags --libs brood libpq) -o query
 *	./query 'host=/run/postgresql dbname=postgres'
 */
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <brood.h>
#include <libpq-fe.h>

#define CONNECTIONS 8
#define TASKS       200
#define STACK_BYTES (256 << 10) /* TLS and authentication need a deep stack */
#define TIMEOUT_MS  30000

static struct brood_chan *pool;
static atomic_long sum;

static int
report(PGconn *db)
{
	(void)fprintf(stderr, "query: %s", PQerrorMessage(db));
	return -EIO;
}

/* libpq may replace its socket while it connects, so ask for the descriptor each time. */
static int
finish_connecting(PGconn *db)
{
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;

	while (status != PGRES_POLLING_OK) {
		int r;

		if (PQstatus(db) == CONNECTION_BAD)
			return report(db);
		r = brood_poll(
		    PQsocket(db), status == PGRES_POLLING_READING ? POLLIN : POLLOUT, -1);
		if (r < 0)
			return r;
		status = PQconnectPoll(db);
	}
	return PQsetnonblocking(db, 1) == 0 ? 0 : report(db);
}

static int
add_connection(void *conninfo)
{
	PGconn *db = PQconnectStart(conninfo);
	int r;

	brood_deadline(TIMEOUT_MS);
	r = db != NULL ? finish_connecting(db) : -ENOMEM;
	if (r == 0)
		r = brood_chan_try_send(pool, db);
	if (r < 0)
		PQfinish(db);
	return r;
}

/* Sends what libpq has buffered, and waits until PQgetResult() will not block. */
static int
wait_for_result(PGconn *db)
{
	int unsent;

	while ((unsent = PQflush(db)) > 0 || (unsent == 0 && PQisBusy(db))) {
		int r = brood_poll(PQsocket(db), unsent > 0 ? POLLIN | POLLOUT : POLLIN, -1);

		if (r < 0)
			return r;
		if (!PQconsumeInput(db))
			return report(db);
	}
	return unsent == 0 ? 0 : report(db);
}

static int
add_square(PGconn *db, int n)
{
	char text[16];
	const char *const values[] = {text};
	PGresult *result;
	int r, error = 0;

	(void)snprintf(text, sizeof text, "%d", n);
	if (!PQsendQueryParams(
	        db, "SELECT $1::int * $1::int, pg_sleep(0.005)", 1, NULL, values, NULL, NULL, 0))
		return report(db);
	while ((r = wait_for_result(db)) == 0 && (result = PQgetResult(db)) != NULL) {
		if (PQresultStatus(result) == PGRES_TUPLES_OK)
			sum += strtol(PQgetvalue(result, 0, 0), NULL, 10);
		else
			error = report(db);
		PQclear(result);
	}
	return r < 0 ? r : error;
}

static int
run_query(void *n)
{
	void *db;
	int r;

	brood_deadline(TIMEOUT_MS);
	r = brood_chan_recv(pool, &db);
	if (r < 0)
		return r;
	r = add_square(db, (int)(intptr_t)n);
	/* After an error a query may still be in progress, so the connection is not reused. */
	if (r < 0 || brood_chan_try_send(pool, db) < 0)
		PQfinish(db);
	return r;
}

/* brood_all() cancels the other tasks as soon as one fails. */
static int
run_all(void *conninfo)
{
	struct brood_task *tasks[TASKS];
	int r;

	for (int i = 0; i < CONNECTIONS; i++)
		tasks[i] = brood_spawn(NULL, STACK_BYTES, add_connection, conninfo);
	r = brood_all(tasks, CONNECTIONS);
	if (r < 0)
		return r;
	for (intptr_t i = 0; i < TASKS; i++)
		tasks[i] = brood_spawn(NULL, STACK_BYTES, run_query, (void *)(i + 1));
	return brood_all(tasks, TASKS);
}

int
main(int argc, char **argv)
{
	static char defaults[] = "";
	struct brood_sched *sched = brood_sched_new(0);
	void *db;
	int r;

	pool = brood_chan_new(CONNECTIONS);
	if (sched == NULL || pool == NULL)
		return 1;
	r = brood_go_on(sched, run_all, argc > 1 ? argv[1] : defaults);
	if (r == 0)
		r = brood_sched_join(sched);
	brood_chan_close(pool);
	while (brood_chan_recv(pool, &db) == 0)
		PQfinish(db);
	brood_chan_free(pool);
	if (r < 0) {
		errno = -r;
		perror("query");
		return 1;
	}
	printf("the squares of 1 to %d add up to %ld\n", TASKS, (long)sum);
	return 0;
}
