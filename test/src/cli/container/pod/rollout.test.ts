import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findUpgradeBlocker, type PodState, RolloutPause } from '#src/cli/container/pod/rollout.js'
import { POD_SETTINGS } from '../../../../support/pod-files.js'

/** Each word is a pod: `down`, `ready` or a reason of /readyz. A pod with `+` already has the new template. */
function parsePods(text: string): PodState[] {
  return text.split(' ').map(word => {
    const code = word.replace('+', '')
    const reasons = code === 'ready' ? [] : [{ code, message: '' }]
    return { readiness: code === 'down' ? null : { reasons }, isOutdated: code === word }
  })
}

const blockerFor = (pods: string, upgradeWhileDown: number[] = []) =>
  findUpgradeBlocker({ ...POD_SETTINGS, upgradeWhileDown }, parsePods(pods)) ?? ''

test('an upgrade is refused if it would stop a pod before it reaches one that is down', () => {
  for (const state of ['down', 'starting', 'catching-up', 'fenced', 'starting+']) {
    assert.match(blockerFor(`${state} ready ready`), /stop shop-2 while shop-0 is not ready/)
  }
  assert.match(blockerFor('ready down ready down down'), /stop shop-2 while shop-1 is not ready/)
  assert.match(blockerFor('down ready rollout-paused+'), /stop shop-1 while shop-0 is not ready/)
})

test('upgrades go on that restart nothing, begin with the broken pods, or repair a cluster that is down', () => {
  const allowed = {
    'a healthy cluster': 'ready ready ready',
    'the same template': 'down ready+ ready+',
    'a repeated upgrade': 'ready down ready+',
    'after a wrong upgrade': 'ready ready down',
    'new pods that cannot start': 'ready ready ready down starting',
    'a wrong first install': 'down starting starting',
    'a lost quorum': 'down down no-controller',
  }
  for (const [name, pods] of Object.entries(allowed)) assert.equal(blockerFor(pods), '', name)
})

test('the override covers only the pods that it lists', () => {
  assert.equal(blockerFor('down ready ready', [0]), '')
  assert.match(blockerFor('down ready ready down ready', [0]), /upgradeWhileDown=\{0,3\}.*delete pod shop-0 shop-3$/)
})

test('a new pod pauses the rollout until the other pod is back, warns once, and never pauses again', async () => {
  let pods = 'down no-controller'
  const warnings: string[] = []
  const pause = new RolloutPause(
    () => POD_SETTINGS,
    async () => parsePods(pods),
    line => warnings.push(line),
  )
  assert.deepEqual([await pause.isPaused(), await pause.isPaused(), warnings.length], [true, true, 1])
  pods = 'ready ready'
  assert.equal(await pause.isPaused(), false)
  pods = 'down ready'
  assert.equal(await pause.isPaused(), false)
})

test('the override ends a pause, and a restart outside of a rollout has none', async () => {
  let settings = POD_SETTINGS
  const pauseAbove = (pods: string) =>
    new RolloutPause(
      () => settings,
      async () => parsePods(pods),
      () => {},
    )
  assert.equal(await pauseAbove('down ready+').isPaused(), false)
  const pause = pauseAbove('down ready')
  assert.equal(await pause.isPaused(), true)
  settings = { ...settings, upgradeWhileDown: [0] }
  assert.equal(await pause.isPaused(), false)
})
