# From the root of the repository: docker build -f deploy/Dockerfile -t zerohop:local .
# Add --target like-redis for the defaults of Redis's image.
FROM node:26-slim AS build
WORKDIR /src
COPY . .
RUN npm ci --ignore-scripts && npm run build -- --bundles && rm -f dist/*.map

FROM node:26-slim AS programs
COPY --from=build /src/package.json /src/LICENSE /opt/zerohop/
COPY --from=build /src/dist /opt/zerohop/dist
COPY --from=build /src/deploy/docker-entrypoint.sh /usr/local/bin/
RUN chmod +x /opt/zerohop/dist/main.js /usr/local/bin/docker-entrypoint.sh \
  && ln -s /opt/zerohop/dist/main.js /usr/local/bin/zerohop \
  && for name in redis-cli redis-server valkey-cli valkey-server; do \
    ln -s docker-entrypoint.sh "/usr/local/bin/$name"; \
  done
ENTRYPOINT ["docker-entrypoint.sh"]

FROM programs AS like-redis
RUN groupadd --system --gid 999 redis \
  && useradd --system --gid redis --uid 999 redis \
  && install -d -o 999 -g 999 /data
WORKDIR /data
VOLUME /data
ENV ZEROHOP_DEFAULT_APPENDONLY=existing
ENV ZEROHOP_DEFAULT_PROTECTED_MODE=no
EXPOSE 6379

FROM programs
RUN install -d -o 1000 -g 1000 /data
USER 1000:1000
WORKDIR /data
VOLUME /data
ENV ZEROHOP_DEFAULT_APPENDONLY=yes
ENV ZEROHOP_DEFAULT_SNAPSHOT_ON_SHUTDOWN=yes
# Not a default: the health check must know the port.
ENV ZEROHOP_ADMIN_PORT=7090
EXPOSE 6379 7090
# A second Node would take 20 MiB of the container's memory, which the server may be using.
HEALTHCHECK --start-period=5m CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/$ZEROHOP_ADMIN_PORT && printf 'GET /readyz HTTP/1.0\\r\\nHost: 127.0.0.1\\r\\n\\r\\n' >&3 && read -r _ status _ <&3 && [ \"$status\" = 200 ]"]
