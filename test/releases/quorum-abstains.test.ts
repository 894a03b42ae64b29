import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readLoss } from '#src/raft/repair/folder-check.js'
import { SimDisk } from '../support/disks/sim-disk.js'

/** The file as 0.21.0 writes it, by what the voter has lost. */
const SAMPLES = {
  vote: 'only the vote is lost: /data/__cluster_metadata-0/quorum-state is missing',
  records: '/data/__cluster_metadata-0/quorum-state contradicts the leader epochs of the log',
}

for (const [loss, sample] of Object.entries(SAMPLES)) {
  test(`a stored quorum-abstains tells that a voter has lost its ${loss}`, () => {
    const disk = new SimDisk()
    disk.makeDirectory('/log')
    disk.writeFile('/log/quorum-abstains', Buffer.from(sample))
    assert.equal(readLoss(disk, '/log'), loss)
  })
}
