# The image of the web servers and workers. Needs the folder third_party, into which docs/start.md copies the client.
FROM python:3.15-slim
WORKDIR /app
COPY . .
RUN pip install --no-cache-dir ./third_party/hedgerow-python -r requirements.txt uvicorn websockets
ENV PYTHONUNBUFFERED=1
USER 65532:65532
CMD ["uvicorn", "mysite.asgi:application", "--host", "0.0.0.0", "--port", "3000"]
