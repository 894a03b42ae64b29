// The tests that several runners share. Each spec file loads the package itself, and passes its runner's functions.
const { writeAndRead } = require('./records.cjs')

/** `timers` is the runner's object for fake timers, if it has one. */
exports.brokerSpecs = (startBroker, { beforeAll, afterAll, test }, timers) => {
  let broker
  beforeAll(async () => {
    broker = await startBroker()
  })
  afterAll(() => broker.close())

  test('writes and reads', () => writeAndRead(broker.brokers))

  if (timers === undefined) return
  test('starts and closes with fake timers', async () => {
    timers.useFakeTimers()
    const other = await startBroker()
    await other.close()
    timers.useRealTimers()
  })
}

exports.setupSpecs = ({ setupBroker, setupCluster }, runner, timers) => {
  const { afterAll, afterEach, beforeEach, describe, expect, test } = runner

  describe.each([
    ['setupBroker', setupBroker],
    ['setupCluster', setupCluster],
  ])('%s', (_, setup) => {
    const kafka = setup({ clock: 'virtual', records: { letters: ['a'] } })
    const timeout = '30s'
    beforeEach(() => {
      timers.useFakeTimers()
      return kafka.reset()
    })
    afterEach(() => timers.useRealTimers())
    // The broker closes after the other hooks, in which clients disconnect.
    afterAll(async () => expect(await kafka.records('letters', { timeout })).toHaveLength(2))

    test.each(['b', 'c'])('the controls work with fake timers: %s', async letter => {
      await kafka.produce('letters', { key: Uint8Array.of(107), value: { letter } }, { timeout })
      const snapshot = await kafka.snapshot()
      await kafka.clock.advance('8d')
      expect(await kafka.records('letters', { timeout })).toEqual([])
      await kafka.restore(snapshot)
      expect(await kafka.records('letters', { timeout })).toStrictEqual([
        { key: null, value: 'a' },
        { key: 'k', value: `{"letter":"${letter}"}` },
      ])
      await expect(kafka.consumed('nobody', { timeout: 50 })).rejects.toThrow('nobody')
    })
  })

  describe('after its block', () => {
    let kafka
    describe('a broker', () => {
      kafka = setupBroker()
      test('has served', () => expect(kafka.produce('letters', 'a')).resolves.toHaveLength(1))
    })
    test('it is closed', () => expect(() => kafka.port).toThrow(/closed/))
  })
}
