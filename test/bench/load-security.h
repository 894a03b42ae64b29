/* The part of load.c that needs OpenSSL: cc -DSECURITY load.c -lssl -lcrypto -pthread.
 * --tls 1: all connections use TLS 1.3 with AES-256-GCM. The certificate is not verified, to save the load's CPU time.
 * connect: --conns threads connect, send ApiVersions, log in with SCRAM-SHA-256 if --user is set, and close. No TLS
 *          session is resumed. The password equals the user name, and each thread salts it only once. */
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>
#include <pthread.h>

static int dial(const char *h, int p);
static uint8_t *call(int fd, Buf *b, int *n);
static void report(double bytes, double requests, double records, double t);

enum { FDS_MAX = 4096 };
static SSL_CTX *context;
static SSL *sessions[FDS_MAX];
static const char *user;

static void fail(const char *what) { fprintf(stderr, "%s\n", what); ERR_print_errors_fp(stderr); exit(1); }

static void use_tls(void) {
  context = SSL_CTX_new(TLS_client_method());
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384");
  /* the first choice of Java's clients; without it the result would depend on the system's openssl.cnf */
  SSL_CTX_set1_groups_list(context, "X25519:P-256");
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, 65536);
}
static void secure(int fd) {
  if (fd >= FDS_MAX) fail("too many connections");
  if (!context) return;
  sessions[fd] = SSL_new(context);
  SSL_set_fd(sessions[fd], fd);
  if (SSL_connect(sessions[fd]) != 1) fail("TLS handshake failed");
}
static ssize_t as_system_call(int fd, int result) {
  if (result > 0) return result;
  int error = SSL_get_error(sessions[fd], result);
  errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EIO;
  return -1;
}
static ssize_t secure_read(int fd, void *p, size_t n) {
  return sessions[fd] ? as_system_call(fd, SSL_read(sessions[fd], p, n)) : read(fd, p, n);
}
/* like write, it stops early only if the socket is full */
static ssize_t secure_write(int fd, const void *p, size_t n) {
  if (!sessions[fd]) return write(fd, p, n);
  size_t sent = 0;
  while (sent < n) {
    ssize_t k = as_system_call(fd, SSL_write(sessions[fd], (const char *)p + sent, n - sent));
    if (k < 0) return sent ? (ssize_t)sent : -1;
    sent += k;
  }
  return sent;
}
static int secure_close(int fd) {
  if (sessions[fd]) { SSL_shutdown(sessions[fd]); SSL_free(sessions[fd]); sessions[fd] = NULL; }
  return close(fd);
}
#define read secure_read
#define write secure_write
#define close secure_close

/* sends and frees a request whose response starts with an error code */
static uint8_t *succeed(int fd, Buf *b, const char *failure) {
  int n; uint8_t *r = call(fd, b, &n);
  if (g16(r + 4)) fail(failure);
  free(b->p);
  return r;
}
static void authenticate(int fd, const char *message, char response[512]) {
  Buf b = {0}; header(&b, 36, 1, 1); i16(&b, 0); str(&b, message);
  uint8_t *r = succeed(fd, &b, "SaslAuthenticate failed"), *p = r + 8 + (g16(r + 6) > 0 ? g16(r + 6) : 0);
  snprintf(response, 512, "%.*s", g32(p), p + 4);
  free(r);
}
static void log_in(int fd) {
  static __thread uint8_t client_key[32], stored_key[32], is_salted;
  char first[256], challenge[512], nonce[256], salt64[128], signed_text[1280], last[512];
  uint8_t proof[32], proof64[48]; int iterations;
  Buf b = {0}; header(&b, 17, 1, 1); str(&b, "SCRAM-SHA-256"); free(succeed(fd, &b, "SaslHandshake failed"));
  snprintf(first, sizeof first, "n,,n=%s,r=%.0f", user, now() * 1e9);
  authenticate(fd, first, challenge);
  if (sscanf(challenge, "r=%255[^,],s=%127[^,],i=%d", nonce, salt64, &iterations) != 3) fail("invalid SCRAM challenge");
  if (!is_salted) {
    uint8_t salt[128], salted[32];
    EVP_DecodeBlock(salt, (uint8_t *)salt64, strlen(salt64));
    PKCS5_PBKDF2_HMAC(user, -1, salt, strcspn(salt64, "=") * 3 / 4, iterations, EVP_sha256(), 32, salted);
    HMAC(EVP_sha256(), salted, 32, (uint8_t *)"Client Key", 10, client_key, NULL);
    SHA256(client_key, 32, stored_key);
    is_salted = 1;
  }
  int n = snprintf(signed_text, sizeof signed_text, "%s,%s,c=biws,r=%s", first + 3, challenge, nonce);
  HMAC(EVP_sha256(), stored_key, 32, (uint8_t *)signed_text, n, proof, NULL);
  for (int i = 0; i < 32; i++) proof[i] ^= client_key[i];
  EVP_EncodeBlock(proof64, proof, 32);
  snprintf(last, sizeof last, "c=biws,r=%s,p=%s", nonce, proof64);
  authenticate(fd, last, challenge);
}
static void *connect_repeatedly(void *count) {
  for (double end = now() + seconds; now() < end; ++*(_Atomic long *)count) {
    int fd = dial(host, port);
    Buf b = {0}; header(&b, 18, 0, 1); free(succeed(fd, &b, "ApiVersions failed"));
    if (user) log_in(fd);
    close(fd);
  }
  return NULL;
}
static void connections(void) {
  pthread_t threads[conns]; _Atomic long count = 0; double start = now();
  for (int i = 0; i < conns; i++) pthread_create(&threads[i], NULL, connect_repeatedly, &count);
  for (int i = 0; i < conns; i++) pthread_join(threads[i], NULL);
  report(0, count, 0, now() - start);
}
