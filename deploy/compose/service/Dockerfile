# The service of compose.yaml. The paths begin at the repository's root.
FROM python:3.15-slim
WORKDIR /app
COPY clients/python/pyproject.toml clients/python/README.md clients/python/LICENSE client/
COPY clients/python/src client/src
RUN pip install --no-cache-dir ./client
COPY deploy/compose/service/service.py ./
USER 65532:65532
# As a list, without a shell between Docker's SIGTERM and the program.
CMD ["python", "-u", "service.py"]
