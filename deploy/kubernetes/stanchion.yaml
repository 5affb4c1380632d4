# Two servers and one worker on PostgreSQL and S3. Replace the container image, the bucket and the region, and create the secret first:
#
#   kubectl create secret generic stanchion --from-literal=STANCHION_DATABASE__URL=postgres://… \
#     --from-literal=AWS_ACCESS_KEY_ID=… --from-literal=AWS_SECRET_ACCESS_KEY=…
#   kubectl apply --filename deploy/kubernetes/stanchion.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion}
data:
  AWS_REGION: eu-central-1
  STANCHION_MEDIA__STORE: s3://shop-images/media
  STANCHION_TELEMETRY__LOG: json
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
  # A new server must be ready before an old one stops.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      # Longer than `server.shutdown_delay_ms` and `server.drain_timeout_ms` together.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
      # Several pods can migrate at the same time, and old servers run on the new schema.
      initContainers:
        - name: migrate
          image: &image registry.example/stanchion:0.1.0
          args: [migrate]
          envFrom: &environment
            - configMapRef: {name: stanchion}
            - secretRef: {name: stanchion}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext: &container
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        - name: server
          image: *image
          args: [serve]
          env:
            - {name: STANCHION_SERVER__LISTEN, value: "0.0.0.0:8080"}
            - {name: STANCHION_SERVER__METRICS_LISTEN, value: "0.0.0.0:9464"}
            # The volume keeps the search index when the container restarts.
            - {name: STANCHION_SEARCH__DIRECTORY, value: /tmp/search}
            # The workers below run the jobs, so that renditions take no memory from requests.
            - {name: STANCHION_JOBS__EMBEDDED_WORKER, value: "false"}
          envFrom: *environment
          ports:
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9464}
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          # Does not include the database, because a restart of the server does not repair it. Clients cannot fill this port with connections.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext: *container
          volumeMounts:
            - {name: temporary, mountPath: /tmp}
      volumes:
        - name: temporary
          emptyDir: {sizeLimit: 4Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: stanchion-worker
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: worker}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: worker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: worker}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      # Longer than `jobs.grace_ms`, so that a worker can finish or return its jobs.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        # Restarts until a server has migrated the schema.
        - name: worker
          image: registry.example/stanchion:0.1.0
          args: [work, --metrics-listen, "0.0.0.0:9464"]
          envFrom:
            - configMapRef: {name: stanchion}
            - secretRef: {name: stanchion}
          ports:
            - {name: metrics, containerPort: 9464}
          # More than `jobs.memory_mb` and `jobs.cpu_millis`.
          resources:
            requests: {cpu: "1", memory: 1536Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: temporary, mountPath: /tmp}
      volumes:
        - name: temporary
          emptyDir: {sizeLimit: 4Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
spec:
  selector: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
# Keeps one server while nodes are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
