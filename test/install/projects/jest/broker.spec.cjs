const { startBroker } = require('ottla')

require('../specs.cjs').brokerSpecs(startBroker, globalThis, jest)

test('is imported by import() as well', async () => {
  // Jest has import() only with --experimental-vm-modules.
  const imported = await import('ottla').catch(() => null)
  if (imported !== null) expect(imported.startBroker).toBe(startBroker)
})

test('a broker that nobody closes does not keep Jest waiting', async () => {
  await startBroker()
})
