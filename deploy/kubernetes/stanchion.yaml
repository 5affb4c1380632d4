# Two servers, one worker and a daily backup, on PostgreSQL and S3. Adapt the lines that are marked with REPLACE, then:
#
#   openssl rand -hex 32 > auth-secret     # keep a copy: without it, the API keys in a backup are invalid
#   $EDITOR database-url                   # postgres://USER:PASSWORD@HOST/DATABASE?sslmode=verify-full
#   kubectl create secret generic stanchion --from-file=database-url --from-file=auth-secret
#   kubectl apply --filename deploy/kubernetes/stanchion.yaml
#
# To upgrade to a release with migrations: stop, back up, and then apply this file with the new images, which migrates and starts.
#
#   kubectl scale deployment stanchion stanchion-worker --replicas 0
#   kubectl wait pod --selector 'app.kubernetes.io/name=stanchion,app.kubernetes.io/component in (server,worker)' --for delete --timeout 2m
#   kubectl create job before-upgrade --from cronjob/stanchion-backup
#   kubectl wait job/before-upgrade --for condition=complete --timeout 12h && kubectl delete job before-upgrade
#   kubectl apply --filename deploy/kubernetes/stanchion.yaml
#
# If the database has a private certificate authority, as on RDS or with most PostgreSQL operators, add `--from-file=ca.pem` to the secret,
# and `&sslrootcert=/etc/stanchion/ca.pem` to the URL. docs/deployment.md has the settings for Redis, brokers and S3.
#
# On OpenShift, delete `runAsUser`, `runAsGroup` and `fsGroup`, because the cluster assigns them.
#
# The pods reach the buckets with the workload identity of their service account; see docs/aws.md and docs/azure.md. Without one, put
# AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into the optional secret `stanchion-environment`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion}
data:
  AWS_REGION: eu-central-1 # REPLACE
  STANCHION_MEDIA__STORE: s3://shop-images/media # REPLACE
  BACKUPS: s3://shop-backups/stanchion # REPLACE
  # The addresses from which the ingress connects: its subnets, or the pod network if it runs in the cluster. The NetworkPolicy below keeps
  # the other pods of that network out. With a wrong value, all shoppers share one rate limit.
  STANCHION_SERVER__TRUSTED_PROXIES: 10.244.0.0/16 # REPLACE
  STANCHION_DATABASE__URL_FILE: /etc/stanchion/database-url
  STANCHION_AUTH__SECRET_FILE: /etc/stanchion/auth-secret
  STANCHION_TELEMETRY__LOG: json
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion}
---
# An identity of its own, so that a compromised server can neither read nor delete the backups.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stanchion-backup
  labels: {app.kubernetes.io/name: stanchion}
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
  # With an unchanged schema, a new server must be ready before an old one stops.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      # Longer than `server.shutdown_delay_ms` and `server.drain_timeout_ms` together.
      terminationGracePeriodSeconds: 40
      serviceAccountName: stanchion
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
      # Several pods can migrate at the same time. While a pod with an older schema runs, they refuse and name it, and the old pods keep serving.
      initContainers:
        - name: migrate
          image: &image registry.example/stanchion:0.4.0 # REPLACE
          args: [migrate]
          envFrom: &environment
            - configMapRef: {name: stanchion}
            - secretRef: {name: stanchion-environment, optional: true}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext: &container
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/stanchion, readOnly: true}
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
            - {name: secrets, mountPath: /etc/stanchion, readOnly: true}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - name: secrets
          secret: {secretName: stanchion, defaultMode: 288} # 0440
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
      serviceAccountName: stanchion
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        # Restarts until a server has migrated the schema.
        - name: worker
          image: registry.example/stanchion:0.4.0 # REPLACE
          args: [work, --metrics-listen, "0.0.0.0:9464"]
          envFrom:
            - configMapRef: {name: stanchion}
            - secretRef: {name: stanchion-environment, optional: true}
          ports:
            - {name: metrics, containerPort: 9464}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 1
            failureThreshold: 60
          # Fails while the worker cannot write to the database, so that a rollout keeps the old worker.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # More than `jobs.memory_mb` and `jobs.cpu_millis`.
          resources:
            requests: {cpu: "1", memory: 1536Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/stanchion, readOnly: true}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - name: secrets
          secret: {secretName: stanchion, defaultMode: 288} # 0440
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
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: server}
spec:
  # The controller must see the addresses of the clients, add them to `X-Forwarded-For`, and accept bodies of `media.max_bytes`.
  ingressClassName: example # REPLACE
  tls:
    - hosts: [&host shop.example] # REPLACE
      secretName: stanchion-tls
  rules:
    - host: *host
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: stanchion, port: {name: http}}
---
# Only the ingress, KEDA and Alertmanager reach the API, because a client in `server.trusted_proxies` can claim any address. This has an
# effect only if the network plugin of the cluster enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stanchion
  labels: {app.kubernetes.io/name: stanchion}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: stanchion}
  policyTypes: [Ingress]
  ingress:
    - from:
        # For a load balancer outside of the cluster, use an `ipBlock` for each of its subnets instead.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: ingress} # REPLACE
      ports: [{port: 8080}]
    # Remove those that you do not use.
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: keda}
          podSelector:
            matchLabels: {app: keda-operator}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring} # REPLACE
          podSelector:
            matchLabels: {app.kubernetes.io/name: alertmanager}
      ports: [{port: 8080}]
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring} # REPLACE
      ports: [{port: 9464}]
---
# Each backup is a complete copy in a new directory. Let a lifecycle rule of the bucket delete the old ones.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: stanchion-backup
  labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: backup}
spec:
  schedule: "17 2 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      # A backup that hangs must not prevent the next one.
      activeDeadlineSeconds: 43200
      template:
        metadata:
          labels: {app.kubernetes.io/name: stanchion, app.kubernetes.io/component: backup}
        spec:
          restartPolicy: Never
          serviceAccountName: stanchion-backup
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: registry.example/stanchion:0.4.0 # REPLACE
              command: [sh]
              args: [-c, 'exec /usr/local/bin/stanchion backup "$BACKUPS/$(date -u +%Y-%m-%dT%H%M%SZ)"']
              envFrom:
                - configMapRef: {name: stanchion}
                - secretRef: {name: stanchion-environment, optional: true}
              resources:
                requests: {cpu: 250m, memory: 256Mi}
                limits: {memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: secrets, mountPath: /etc/stanchion, readOnly: true}
                - {name: temporary, mountPath: /tmp}
          volumes:
            - name: secrets
              secret: {secretName: stanchion, defaultMode: 288} # 0440
            # Needs room for a copy of the database.
            - name: temporary
              emptyDir: {sizeLimit: 16Gi}
