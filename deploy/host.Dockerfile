# From the top of the source: docker build -f deploy/host.Dockerfile -t lichen-host .
FROM python:3.14-slim AS build
WORKDIR /source
COPY requirements/hosting.lock requirements/heic.lock requirements/
RUN python -m venv /opt/lichen && /opt/lichen/bin/pip install --require-hashes -r requirements/hosting.lock
# --build-arg HEIC=yes adds the extra `heic`.
ARG HEIC=no
RUN [ "$HEIC" != yes ] || /opt/lichen/bin/pip install --require-hashes --no-deps -r requirements/heic.lock
COPY pyproject.toml README.md LICENSE ./
COPY src src
RUN /opt/lichen/bin/pip install --no-deps .

FROM python:3.14-slim
COPY --from=build /opt/lichen /opt/lichen
# A fixed user id, to which the backup folder can be given.
RUN useradd --system --uid 900 lichen && install -d -o lichen -m 0700 /data
USER lichen
ENV PATH=/opt/lichen/bin:$PATH LICHEN_HOME=/data
VOLUME /data
# Peers, and the members' site if it has its own domain.
EXPOSE 8008 443
HEALTHCHECK --start-period=5m CMD ["lichen", "health"]
ENTRYPOINT ["lichen"]
# Otherwise the container's log gets the text of new messages.
CMD ["start", "--quiet"]
