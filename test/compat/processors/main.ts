import { defineThreeNodeSuite } from '../three-nodes.js'
import { flinkChecks, installFlink } from './flink.js'
import { installLetters } from './letters.js'
import { installSpark, sparkChecks } from './spark.js'

export const suite = defineThreeNodeSuite({
  name: 'processors',
  about: 'Copies a topic with transactions by means of Spark and Flink, while they and a node are killed.',
  async install() {
    await installLetters()
    await installSpark()
    await installFlink()
  },
  parts: {
    spark: { about: 'at least once into a topic, and exactly once into files', run: sparkChecks },
    flink: { about: 'exactly once into a topic', run: flinkChecks },
  },
})
