export default {
  test: {
    testTimeout: 30_000,
    hookTimeout: 30_000,
    // kafkajs causes this harmless warning.
    execArgv: ['--disable-warning=TimeoutNegativeWarning'],
  },
}
