# An app in three pods, each with brood as PID 1, behind one Service. It goes with app/brood.conf, and
# brood-hosts(7) explains the probes and timeouts.
#
#	kubectl apply -f kubernetes.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels:
    app: web
spec:
  replicas: 3
  selector:
    matchLabels:
      app: web
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app: web
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9180"
    spec:
      # Covers preStop (5 seconds) and stop_timeout (30 by default).
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: web
          image: web:1
          # After a crash, "kubectl describe pod" shows the end of the log, which has the cause.
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - name: http
              containerPort: 8080
            - name: state
              containerPort: 9180
          # Waits up to a minute for every worker of every app, so a release that fails the "ready" check
          # in brood.conf replaces no pod. Without that key, a release only has to listen.
          startupProbe:
            httpGet:
              path: /readyz
              port: state
            periodSeconds: 1
            failureThreshold: 60
          # Asks the app itself, so the pod stays in service while any worker answers. /readyz would fail
          # for one blocked worker. Choose a cheap path that returns 200 and needs no database.
          readinessProbe:
            httpGet:
              path: /
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # Restart the pod only if the master hangs. A hung worker needs "watchdog" or "probe" in brood.conf.
          # Without [http] in brood.conf:
          # exec: {command: [brood, -i, brood, ping]}
          livenessProbe:
            httpGet:
              path: /livez
              port: state
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Other nodes keep sending connections until they learn that this pod is terminating.
          lifecycle:
            preStop:
              exec:
                command: ["sleep", "5"]
          # "workers = auto" is one worker for each CPU of the limit, or of the node if there is no limit.
          # With cgroup v2, reaching the memory limit kills all the workers, so set "max_memory" in brood.conf.
          # The requests let the four pods of a rollout fit on a node with two CPUs.
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
            limits:
              cpu: "2"
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: run
              mountPath: /tmp
      volumes:
        # Holds the control socket.
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector:
    app: web
  ports:
    - name: http
      port: 80
      targetPort: http
