# contrib/recipes/go-http: net/http.

load ../../lib/common
load ../../lib/recipe_server
load ../../lib/recipe_go

setup_file() {
	go_build go-http
}

@test "go-http: serves, is reloaded and killed, and no request fails" {
	server_life go-http 3
}

@test "go-http: run by hand it binds for itself, and ends when it is told" {
	PORT=$PORT spawn "$SERVER"
	retry_until 30 answers
	[ "$(get /)" = "pid $SPAWNED" ]
	kill -TERM "$SPAWNED"
	wait "$SPAWNED"
}

@test "a Go server without a signal handler loses its idle connections, and no request" {
	local idle slow

	cat > plain.go << END
package main

import ("net/http"; "os"; "time")

func main() {
	http.ListenAndServe("127.0.0.1:$PORT", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for r.URL.Path == "/slow" && os.Remove("finish") != nil {
			os.WriteFile("entered", nil, 0644)
			time.Sleep(10 * time.Millisecond)
		}
		w.Write([]byte("done\n"))
	}))
}
END
	HOME=$GO_BUILD GOCACHE=${GOCACHE:-$GO_BUILD/cache} go build -ldflags='-s -w' plain.go
	write_conf < <(printf '%s\n' '[app:web]' "command = $T/plain" "directory = $T" 'workers = 1' \
		'stop_timeout = 1h')
	start_master
	exec {idle}<> "/dev/tcp/127.0.0.1/$PORT" {slow}<> "/dev/tcp/127.0.0.1/$PORT"
	printf 'GET / HTTP/1.1\r\nHost: a\r\n\r\n' >&"$idle"
	printf 'GET /slow HTTP/1.0\r\n\r\n' >&"$slow"
	retry_until 20 test -e entered
	ctl reload --no-wait
	timeout 60 cat <&"$idle" > idle.out
	grep -x 'done' idle.out
	touch finish
	timeout 60 cat <&"$slow" | grep -x 'done'
	stop_master
}
