#include "CKafka.h"

#include <dlfcn.h>
#include <errno.h>
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#ifdef __linux__
#include <linux/memfd.h>
#include <sys/syscall.h>
#endif

// The first versions, as rd_kafka_version encodes them, that do not repeat their SCRAM nonce, which
// Kafka 4 rejects, and that send more than the first certificate of ssl.certificate.pem.
enum { VERSION_SINGLE_NONCE = 0x02060100, VERSION_PEM_CHAIN = 0x02080000 };

#define FUNCTIONS(F) \
    F(conf_destroy) F(conf_new) F(conf_set) F(conf_set_dr_msg_cb) F(conf_set_error_cb) \
    F(conf_set_log_cb) F(conf_set_opaque) F(destroy) F(err2str) F(last_error) F(metadata) \
    F(metadata_destroy) F(new) F(poll) F(producev) F(purge) F(queue_destroy) F(queue_get_main) \
    F(queue_yield) F(topic_destroy) F(topic_new) F(version) F(version_str)

static struct {
#define DECLARE(name) __typeof__(rd_kafka_##name) *name;
    FUNCTIONS(DECLARE)
} library;

struct dst_kafka {
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    rd_kafka_queue_t *events;
    // Set during dst_kafka_poll only.
    dst_kafka_report report;
    void *context;
    bool has_failed, repeats_nonce;
    char last_error[512];
};

static const char *load(void) {
    void *handle = dlopen("librdkafka.so.1", RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) return dlerror();
#define RESOLVE(name) \
    if ((library.name = dlsym(handle, "rd_kafka_" #name)) == NULL) { \
        dlclose(handle); \
        return "it has no rd_kafka_" #name; \
    }
    FUNCTIONS(RESOLVE)
    return NULL;
}

// A failure is not remembered, so that installing the library needs no restart.
const char *dst_kafka_load(void) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool is_loaded;
    pthread_mutex_lock(&lock);
    const char *error = is_loaded ? NULL : load();
    is_loaded = error == NULL;
    pthread_mutex_unlock(&lock);
    return error;
}

static void on_report(rd_kafka_t *client, const rd_kafka_message_t *message, void *opaque) {
    (void)client;
    dst_kafka *kafka = opaque;
    if (message->err == 0) kafka->last_error[0] = '\0';
    if (kafka->report) kafka->report(kafka->context, (uintptr_t)message->_private, message->err);
}

static void on_error(rd_kafka_t *client, int code, const char *reason, void *opaque) {
    (void)client;
    dst_kafka *kafka = opaque;
    if (code == RD_KAFKA_RESP_ERR__FATAL) kafka->has_failed = true;
    // This summary would replace its cause.
    if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && kafka->last_error[0]) return;
    // The broker reports a repeated nonce as invalid credentials. The remedy comes first, because
    // a long error is cut.
    if (kafka->repeats_nonce && strstr(reason, "SASL authentication error")) {
        snprintf(
            kafka->last_error, sizeof kafka->last_error,
            "SCRAM login failed: check the user and password, and for Kafka 4 upgrade librdkafka "
            "%s to 2.6.1 or later and restart the gateway: %s",
            library.version_str(), reason);
    } else {
        snprintf(kafka->last_error, sizeof kafka->last_error, "%s", reason);
    }
}

// Every version sends the whole chain of a file. `file` must stay open until the client is created.
static bool set_chain_from_file(
    rd_kafka_conf_t *conf, const char *chain, int *file, char *error, size_t error_size) {
#ifdef __linux__
    *file = (int)syscall(SYS_memfd_create, "client-certificate", MFD_CLOEXEC);
#else
    errno = ENOTSUP;
#endif
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", *file);
    if (*file < 0 || dprintf(*file, "%s", chain) < 0 || access(path, R_OK) != 0) {
        snprintf(
            error, error_size,
            "cannot pass the client certificate chain to version %s (%s): install 2.8.0 or later",
            library.version_str(), strerror(errno));
        return false;
    }
    return library.conf_set(conf, "ssl.certificate.location", path, error, error_size) ==
           RD_KAFKA_CONF_OK;
}

static bool would_truncate_chain(const char *name, const char *value) {
    if (library.version() >= VERSION_PEM_CHAIN || strcmp(name, "ssl.certificate.pem")) return false;
    const char *first = strstr(value, "-----BEGIN ");
    return first && strstr(first + 1, "-----BEGIN ");
}

static rd_kafka_t *new_client(
    dst_kafka *kafka, const char *properties, size_t count, char *error, size_t error_size) {
    rd_kafka_conf_t *conf = library.conf_new();
    library.conf_set_opaque(conf, kafka);
    library.conf_set_dr_msg_cb(conf, on_report);
    library.conf_set_error_cb(conf, on_error);
    // It would write to stderr, between the node's log lines. Errors also reach on_error.
    library.conf_set_log_cb(conf, NULL);
    int chain_file = -1;
    for (; count > 0; count--) {
        const char *name = properties, *value = name + strlen(name) + 1;
        if (would_truncate_chain(name, value)) {
            if (!set_chain_from_file(conf, value, &chain_file, error, error_size)) break;
        } else if (library.conf_set(conf, name, value, error, error_size) != RD_KAFKA_CONF_OK) {
            break;
        }
        if (strcmp(name, "sasl.mechanisms") == 0 && strstr(value, "SCRAM")) {
            kafka->repeats_nonce = library.version() < VERSION_SINGLE_NONCE;
        }
        properties = value + strlen(value) + 1;
    }
    rd_kafka_t *client = count ? NULL : library.new(RD_KAFKA_PRODUCER, conf, error, error_size);
    if (client == NULL) library.conf_destroy(conf);
    if (chain_file >= 0) close(chain_file);
    return client;
}

dst_kafka *dst_kafka_open(
    const char *properties, size_t count, const char *topic, char *error, size_t error_size) {
    dst_kafka *kafka = calloc(1, sizeof *kafka);
    if (kafka == NULL) {
        snprintf(error, error_size, "out of memory");
        return NULL;
    }
    kafka->client = new_client(kafka, properties, count, error, error_size);
    if (kafka->client != NULL) {
        kafka->topic = library.topic_new(kafka->client, topic, NULL);
        if (kafka->topic != NULL) {
            kafka->events = library.queue_get_main(kafka->client);
            return kafka;
        }
        snprintf(error, error_size, "%s", library.err2str(library.last_error()));
        library.destroy(kafka->client);
    }
    free(kafka);
    return NULL;
}

void dst_kafka_close(dst_kafka *kafka) {
    library.purge(kafka->client, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    library.poll(kafka->client, 0);
    library.queue_destroy(kafka->events);
    library.topic_destroy(kafka->topic);
    library.destroy(kafka->client);
    free(kafka);
}

int dst_kafka_send(
    dst_kafka *kafka, uintptr_t tag, const char *id, const void *key, size_t key_size,
    const void *body, size_t body_size) {
    return library.producev(
        kafka->client, RD_KAFKA_V_RKT(kafka->topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
        RD_KAFKA_V_KEY(key, key_size), RD_KAFKA_V_VALUE((void *)body, body_size),
        RD_KAFKA_V_HEADER("id", id, -1), RD_KAFKA_V_OPAQUE((void *)tag), RD_KAFKA_V_END);
}

void dst_kafka_poll(dst_kafka *kafka, int timeout_ms, dst_kafka_report report, void *context) {
    kafka->report = report;
    kafka->context = context;
    library.poll(kafka->client, timeout_ms);
    kafka->report = NULL;
}

void dst_kafka_wake(dst_kafka *kafka) { library.queue_yield(kafka->events); }

int dst_kafka_check_topic(dst_kafka *kafka, int timeout_ms) {
    const struct rd_kafka_metadata *metadata;
    int code = library.metadata(kafka->client, 0, kafka->topic, &metadata, timeout_ms);
    if (code != 0) {
        library.poll(kafka->client, 0);
        return code;
    }
    code = metadata->topic_cnt ? metadata->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
    library.metadata_destroy(metadata);
    // The response of a broker that is creating the topic because of this request.
    return code == RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE ? 0 : code;
}

const char *dst_kafka_last_error(const dst_kafka *kafka) { return kafka->last_error; }

bool dst_kafka_has_failed(const dst_kafka *kafka) { return kafka->has_failed; }

const char *dst_kafka_describe(int code) { return library.err2str(code); }

bool dst_kafka_is_refusal(int code) { return code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE; }
