# The image of the Python service. Needs the folder third_party, into which docs/start.md copies the client.
FROM python:3.15-slim
WORKDIR /app
COPY third_party third_party
RUN pip install --no-cache-dir ./third_party/hedgerow-python fastapi uvicorn 'psycopg[binary]'
COPY *.py ./
USER 65532:65532
# uvicorn closes the client only after its last request. Without a limit, one slow request would use up the activities' grace.
CMD ["uvicorn", "main:app", "--host", "0.0.0.0", "--port", "3000", "--timeout-graceful-shutdown", "5"]
