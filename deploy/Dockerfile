# From the top of the source: docker build -f deploy/Dockerfile -t lichen .
FROM python:3.14-slim AS build
WORKDIR /source
COPY requirements/base.lock requirements/
RUN python -m venv /opt/lichen && /opt/lichen/bin/pip install --require-hashes -r requirements/base.lock
COPY pyproject.toml README.md LICENSE ./
COPY src src
RUN /opt/lichen/bin/pip install --no-deps .

FROM python:3.14-slim
COPY --from=build /opt/lichen /opt/lichen
RUN useradd --system lichen && install -d -o lichen -m 0700 /data
USER lichen
ENV PATH=/opt/lichen/bin:$PATH LICHEN_HOME=/data
VOLUME /data
# Peers, and the website of a room or pub.
EXPOSE 8008 8991
HEALTHCHECK --start-period=2m CMD lichen health || python -c "import urllib.request as r; r.urlopen('http://127.0.0.1:8991/-/health')"
ENTRYPOINT ["lichen"]
CMD ["start"]
