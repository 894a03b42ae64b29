// The tests of the clients for Node.js connect to fixed ports on localhost. This module, loaded before each test file,
// redirects them to the tested brokers: COMPAT_PORTS maps the ports of the tests to real ones, as JSON.
//
// Some tests connect to other addresses to provoke errors. Those connections fail here without using the network, so
// that they disturb no other server and have the same outcome on every machine.
// biome-ignore lint/style/useNodejsImportProtocol: the Jest of kafkajs only knows the short names of Node.js modules.
const net = require('net')

const PORT_MAX = 65535
const LOOPBACK = ['localhost', '127.0.0.1', '::1']
const redirects = JSON.parse(process.env.COMPAT_PORTS)
/** The ports of the brokers and of servers that the tests have started. */
const reachable = new Set(Object.values(redirects))

function failing(port, code, message) {
  const lookup = (_host, _options, done) => process.nextTick(done, Object.assign(new Error(message), { code }))
  return { host: 'unreachable.invalid', port, lookup }
}

function routeOf(host, port) {
  if (LOOPBACK.includes(host)) {
    if (port in redirects) return { port: redirects[port] }
    return reachable.has(port) ? {} : failing(port, 'ECONNREFUSED', `connect ECONNREFUSED 127.0.0.1:${port}`)
  }
  if (net.isIP(host) === 0) return failing(port, 'ENOTFOUND', `getaddrinfo ENOTFOUND ${host}`)
  // A host that never responds.
  return { host: 'unreachable.invalid', lookup: () => {} }
}

// All test files of a Jest process share the changed module.
if (net.Socket.prototype.connect.leadsToBroker !== true) {
  const { connect } = net.Socket.prototype
  net.Socket.prototype.connect = function (...args) {
    // net.connect passes its arguments as one array.
    const [options, callback] = Array.isArray(args[0]) ? args[0] : net._normalizeArgs(args)
    const port = Number(options.port)
    const route = port >= 0 && port <= PORT_MAX ? routeOf(options.host ?? 'localhost', port) : {}
    return connect.call(this, { ...options, ...route }, callback ?? undefined)
  }
  net.Socket.prototype.connect.leadsToBroker = true
  const { listen } = net.Server.prototype
  net.Server.prototype.listen = function (...args) {
    this.prependOnceListener('listening', () => reachable.add(this.address()?.port))
    return listen.apply(this, args)
  }
}
