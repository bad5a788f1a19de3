FROM node:26-slim AS build
WORKDIR /app
COPY package.json package-lock.json tabring-*.tgz ./
RUN npm ci
COPY . .
# `--omit=dev` would keep Vite and Playwright, because Tabring names them as optional peers.
RUN npm run build && npm pkg delete devDependencies && npm prune --legacy-peer-deps

FROM node:26-slim
WORKDIR /app
COPY --from=build /app/package.json ./
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY server server
COPY shared shared
RUN install -d -o node -g node -m 700 /data /backups
ENV NODE_ENV=production HOST=0.0.0.0 PORT=8787 DATA_FOLDER=/data PATH=/app/node_modules/.bin:$PATH
USER node
VOLUME /data
EXPOSE 8787
# No shell and no npm, so that SIGTERM reaches the server.
CMD ["node", "--import", "tsx", "server/main.ts"]
