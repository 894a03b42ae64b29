import type { Work } from './works.js'

export const costNames = ['system calls', 'hand-overs', 'KiB via kernel', 'KiB in memory'] as const

/** The costs of one request, in the order of `costNames`. The last two are copied bytes. */
type Costs = readonly [calls: number, handOvers: number, kernelKib: number, memoryKib: number]

export type Budget = readonly [work: Work, mode: 'default' | 'queued' | 'synced' | 'cluster', ...Costs]

/**
 * The most that one request may cost. The kernel copies a produced byte twice: from the socket, and to the file. The
 * checksum of a batch of 4 KiB or more copies it once in memory, into WebAssembly. The budgets leave room for the
 * probes of the directory, of which a slow machine has more per request.
 *
 * The kernel copies a consumer's records for their check, and their checksum copies them once more. Large ranges then
 * go from the file to the socket. Small ones are copied to it.
 *
 * Only the mode `synced` syncs. There, the kernel copies a batch once more, into the journal, and 100 partitions share
 * one hand-over. Each batch is copied into the write queue, so that the event loop need not write it. From there it is
 * copied into the frame, and checksummed once more. A large batch skips the journal.
 *
 * A replicated record needs 15 system calls: a read and a write for each of 6 sockets, and 3 appends.
 *
 * An idle second needs about 128 on a quiet machine, and fewer on a busy one, where one call serves several events.
 * Twice as many no-op records need about 200, and followers that fetch every 100 ms about 180.
 */
// biome-ignore format: the columns are aligned
export const budgets: readonly Budget[] = [
  // work                                mode       calls  hand-overs  kernel KiB  memory KiB
  ['produce 16 KiB',                     'default',   3.9,        0.4,         34,         26],
  ['produce 1 MiB',                      'default',    15,        0.8,       2100,       1900],
  ['produce 64 KiB, rolling',            'default',   5.5,        0.9,        135,        115],
  ['produce 100 x 2 KiB',                'default',   140,         10,        420,        190],
  ['produce 100 x 2 KiB',                'queued',    160,          8,        420,        700],
  ['produce and tail fetch 16 KiB',      'default',   7.5,        0.4,         68,         48],
  ['produce and tail fetch 1 MiB',       'default',    20,        0.8,       2100,       1900],
  ['refetch 8 x 16 KiB, start cached',   'default',    30,          1,        400,        230],
  ['refetch 8 x 16 KiB, all cached',     'default',    30,          1,        400,        230],
  ['catch-up 8 x 256 KiB, all cached',   'default',    55,          1,       2700,       2900],
  ['catch-up 8 x 256 KiB, start cached', 'default',    60,          2,       2700,       2900],
  ['catch-up 8 x 256 KiB, cold',         'default',   100,          9,       2700,       2900],
  ['produce 16 KiB',                     'synced',     10,        1.8,         80,         70],
  ['produce 1 MiB',                      'synced',     35,         13,       2100,       2500],
  ['produce 100 x 2 KiB',                'synced',    150,         10,        660,       1000],
  ['replicate and tail fetch 300 bytes', 'cluster',  17.8,        0.7,          5,         10],
  ['one idle second',                    'cluster',   150,         24,         15,        100],
]
