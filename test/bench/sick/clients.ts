/**
 * The programs in clients/ are applications with real clients. Each has a producer, and for each node a group consumer
 * and a transactional producer that this node coordinates. The consumers read the probe's topic, so that a stuck
 * producer of the same library does not look like a stuck consumer.
 *
 * A program gets its settings in the SICK_* variables. For each success it prints "TIME ACTIVITY TRACK", followed by
 * "TOPIC PARTITION VALUE" if a record was acknowledged. A line of input is a time: the transactional producers close,
 * and new ones start at that time. The program exits when its input ends.
 */

import { join, resolve } from 'node:path'
import { compileJava } from '../../compat/java.js'
import { loggerJar } from '../../compat/mixed/programs.js'
import { confluentPython } from '../../compat/suites/confluent.js'
import { kafkajsPackages } from '../../compat/suites/kafkajs.js'
import { kafkaClasspath } from '../brokers.js'
import { JAVA } from './cluster.js'
import type { ClientCommand } from './plan.js'

export const LIBRARIES = ['kafkajs', 'librdkafka', 'java'] as const
export const ACTIVITIES = ['produce', 'consume', 'commit', 'transact'] as const

export async function classpathWithLogger(): Promise<string> {
  return `${await loggerJar()}/*:${kafkaClasspath()}`
}

/** Installs a library, and returns the command of its program. */
export async function installClient(name: (typeof LIBRARIES)[number]): Promise<ClientCommand> {
  const folder = resolve('test/bench/sick/clients')
  if (name === 'kafkajs') {
    return { name, command: [process.execPath, join(folder, 'kafkajs.mjs'), await kafkajsPackages()] }
  }
  if (name === 'librdkafka') {
    const python = await confluentPython()
    return { name, command: [python, '-B', join(folder, 'librdkafka.py')] }
  }
  const classpath = await compileJava('sick', [join(folder, 'Application.java')], await classpathWithLogger())
  return { name, command: [...JAVA, '-cp', classpath, 'Application'] }
}
