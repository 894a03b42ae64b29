/** The documented ways to start Ottla. Each is a script for a folder that has `ottla`, package.json and config/. */

export interface Way {
  readonly script: string
  /** The output that says that all is running. */
  readonly ready: RegExp
  /** The ports for Kafka's clients, which must be reachable under both addresses of `localhost`. */
  readonly local?: readonly number[]
  /** The ports that this way opens to the network on purpose. */
  readonly open?: readonly number[]
}

const NODE = /ready in \d+ ms/
const CLUSTER = /nodes are ready/
const SERVICES = '--registry --console --http 9404'
/** Starts a node in the background, and waits until it has taken a record. */
const WITH_RECORD =
  'ottla start > node.log 2>&1 & until grep -q "ready in" node.log; do sleep 0.1; done; ottla topics create t; echo secret | ottla produce t;'
/** Stands for a consumer. It ends when the test removes its folder. */
const CONSUMER = 'touch ../running; while [ -e ../running ]; do sleep 0.2; done'

function embedded(call: string): Way {
  const program = `const kafka = await ottla.${call}; console.log('started'); setInterval(() => kafka, 1000)`
  return {
    script: `node -e "const ottla = require('./dist/bundle/index.cjs'); (async () => { ${program} })()"`,
    ready: /started/,
  }
}

export const WAYS: Readonly<Record<string, Way>> = {
  'npm start': { script: 'npm start', ready: NODE, local: [9092] },
  'npm start with all services': { script: `npm start -- ${SERVICES}`, ready: NODE, local: [9092] },
  'a node for tests': {
    script: 'ottla start --dev --ephemeral --port 0 --http 9404 --controls',
    ready: NODE,
  },
  'the shipped properties file': { script: 'ottla start config/server.properties', ready: NODE, local: [9092] },
  'a formatted node with tiered storage': {
    script: 'ottla format config/server.properties; ottla start config/server.properties --tiered-storage tiered',
    ready: NODE,
    local: [9092],
  },
  'npm run cluster': { script: 'npm run cluster', ready: CLUSTER, local: [9192, 9292, 9392] },
  'ottla cluster --nodes': {
    script: `ottla cluster --nodes 3 ${SERVICES}`,
    ready: CLUSTER,
    local: [9092, 9093, 9094],
  },
  'a backup and its restore': {
    script: `${WITH_RECORD} ottla backup saved; ottla restore saved --data restored; ottla start --data restored --port 0`,
    ready: NODE,
    local: [9092],
  },
  'ottla console': { script: `${WITH_RECORD} ottla console`, ready: /:8080/, local: [9092] },
  'ottla check': {
    script: `ottla check --topic t --group g --done ../done --registry -- sh -c '${CONSUMER}' &
      until [ -e ../running ]; do sleep 0.1; done; echo started; wait`,
    ready: /^started/m,
  },
  // The Python wheel starts its brokers with these functions too.
  startBroker: embedded(
    "startBroker({ dataDirectory: 'data', topics: ['t'], http: true, registry: true, console: true })",
  ),
  startCluster: embedded("startCluster({ brokers: 3, dataDirectory: 'data', topics: ['t'], http: true })"),
  'ottla start --host': { script: 'ottla start --host 0.0.0.0', ready: NODE, open: [9092] },
  'ottla cluster --host': {
    script: 'ottla cluster --nodes 3 --host 192.0.2.1',
    ready: CLUSTER,
    open: [9092, 9093, 9094],
  },
  // Docker decides who reaches a container. The suite `docker` checks what the Compose files publish.
  "the image's command": { script: 'ottla docker-start KAFKA_LOG_DIRS=data', ready: NODE, open: [9092, 9404] },
}
