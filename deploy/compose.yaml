# One server with an append-only file: ZEROHOP_PASSWORD=... docker compose -f deploy/compose.yaml up
name: zerohop
services:
  zerohop:
    image: zerohop:local
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: ["--admin-bind", "*"]
    environment:
      ZEROHOP_REQUIREPASS: ${ZEROHOP_PASSWORD:?set ZEROHOP_PASSWORD}
    ports:
      - 127.0.0.1:6379:6379
      - 127.0.0.1:7090:7090
    volumes:
      - data:/data
    restart: unless-stopped
    stop_grace_period: 2m
volumes:
  data:
