# POSTGRES_PASSWORD=… docker compose --file deploy/compose.yml up --build
name: stanchion

services:
  postgres:
    image: postgres:15-bookworm
    restart: unless-stopped
    environment:
      POSTGRES_USER: stanchion
      POSTGRES_DB: stanchion
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set a password for the database}
    volumes:
      - postgres:/var/lib/postgresql/data
    # Parallel queries can need more than the default of 64 MB.
    shm_size: 256mb
    mem_limit: 2g
    pids_limit: 512
    healthcheck:
      test: ["CMD", "pg_isready", "--username", "stanchion", "--dbname", "stanchion"]
      interval: 5s
      timeout: 3s
      retries: 12

  stanchion:
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    restart: unless-stopped
    depends_on:
      postgres:
        condition: service_healthy
    environment:
      STANCHION_DATABASE__URL: postgres://stanchion:${POSTGRES_PASSWORD:?set a password for the database}@postgres/stanchion
      STANCHION_DATABASE__AUTO_MIGRATE: "true"
      STANCHION_TELEMETRY__LOG: json
      STANCHION_SERVER__METRICS_LISTEN: 0.0.0.0:9464
      # `/tmp` is in memory, so temporary files of uploads and renditions go to the volume.
      STANCHION_MEDIA__DIRECTORY: /var/lib/stanchion/work
    ports:
      - "127.0.0.1:8080:8080"
      - "127.0.0.1:9464:9464"
    user: "10001:10001"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    tmpfs: [/tmp]
    # More than `jobs.memory_mb`, because the server also renders product images.
    mem_limit: 2g
    # Threads count as processes.
    pids_limit: 1024
    volumes:
      - data:/var/lib/stanchion
    # Longer than the shutdown delay and the drain timeout of the server together.
    stop_grace_period: 40s

volumes:
  postgres:
  data:
