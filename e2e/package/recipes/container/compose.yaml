services:
  dynamodb:
    image: node:26-slim
    volumes: ["./node_modules:/app/node_modules:ro"]
    command: /app/node_modules/.bin/tabring dynamodb-dev --host 0.0.0.0
    ports: ["127.0.0.1:8000:8000"]
    healthcheck:
      test: node -e "fetch('http://127.0.0.1:8000')"
      interval: 1s
      start_period: 30s
