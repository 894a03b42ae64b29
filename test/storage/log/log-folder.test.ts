import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rig, topicId } from '../support.js'
import { folder, isPending, killedAndOpened, segmentsOf, settled } from './support.js'

test('a new topic id makes the file and the names of the folder unsynced', async () => {
  const { log, disk } = await segmentsOf([0])
  const state = log.state.folder
  assert.deepEqual([state.isTopicIdSynced, state.areNamesDirty, state.isFolderDirty], [true, false, false])
  state.writeTopicId(topicId)
  assert.deepEqual([state.isTopicIdSynced, state.areNamesDirty, state.isFolderDirty], [false, true, false])
  assert.match(disk.readFile(`${folder}/partition.metadata`).toString(), new RegExp(topicId))
})

test('after a kill, the names, the folder and the topic id count as unsynced', async () => {
  const state = killedAndOpened(await segmentsOf([0])).log.state.folder
  assert.deepEqual([state.isTopicIdSynced, state.areNamesDirty, state.isFolderDirty], [false, true, true])
})

test('a name that changes during a sync of the folder needs another one', async () => {
  const { log, device } = await segmentsOf([0])
  const state = log.state.folder
  const release = device.hold('folder')
  state.namesChanged()
  const syncing = state.syncNames()
  assert.deepEqual([await isPending(syncing), state.areNamesDirty], [true, true])
  state.namesChanged()
  release()
  await syncing
  assert.equal(state.areNamesDirty, true)
})

test('an operation on the folder is repeated only if the folder was renamed, and never for a closed log', async () => {
  const { log } = rig()
  const { state } = log
  const paths: string[] = []
  const failing = async (path: string) => {
    paths.push(path)
    state.place.path = '/data/renamed-0'
    await settled()
    throw new Error(`no ${path}`)
  }
  await assert.rejects(state.folder.use(failing), /no \/data\/renamed-0/)
  log.release()
  await assert.rejects(state.folder.use(failing), { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  assert.deepEqual(paths, [folder, '/data/renamed-0'])
})
