// One test file sets up Kerberos when it is loaded. This module replaces that helper, so that the tests of TLS and the
// other mechanisms in the file can run. The tests of GSSAPI are excluded.
const { registerHooks } = require('node:module')

const source = 'export const createAuthenticator = () => undefined'

registerHooks({
  load: (url, context, next) =>
    url.endsWith('/kerberos-authenticator.ts') ? { format: 'module', source, shortCircuit: true } : next(url, context),
})
