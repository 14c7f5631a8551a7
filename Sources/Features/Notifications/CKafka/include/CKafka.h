// A Kafka producer on librdkafka, which is loaded at its first use: a machine without the library
// still runs everything else. A producer belongs to one thread, except for dst_kafka_wake.
#ifndef DST_KAFKA_H
#define DST_KAFKA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#pragma clang assume_nonnull begin

typedef struct dst_kafka dst_kafka;

/// Reports the result of dst_kafka_send: 0 if the brokers have acknowledged the message.
typedef void (*dst_kafka_report)(void *context, uintptr_t tag, int code);

/// Returns NULL, or why the library cannot be loaded. It must succeed before any other call.
const char *_Nullable dst_kafka_load(void);

/// `properties` is `count` pairs of NUL-terminated names and values, back to back.
dst_kafka *_Nullable dst_kafka_open(
    const char *properties, size_t count, const char *topic, char *error, size_t error_size);

/// Drops unsent messages without reporting them, and blocks until the library's threads exit.
void dst_kafka_close(dst_kafka *kafka);

/// Queues a copy of the message. Returns an error code, or 0 if a report will follow.
int dst_kafka_send(
    dst_kafka *kafka, uintptr_t tag, const char *id, const void *key, size_t key_size,
    const void *body, size_t body_size);

/// Blocks until there are reports, the timeout, or dst_kafka_wake.
void dst_kafka_poll(dst_kafka *kafka, int timeout_ms, dst_kafka_report report, void *context);
void dst_kafka_wake(dst_kafka *kafka);

/// Blocks while it asks a broker about the topic. Returns an error code or 0.
int dst_kafka_check_topic(dst_kafka *kafka, int timeout_ms);

/// The last connection error since a message was acknowledged, or an empty string.
const char *dst_kafka_last_error(const dst_kafka *kafka);

/// The producer has had a fatal error, and must be replaced.
bool dst_kafka_has_failed(const dst_kafka *kafka);

const char *dst_kafka_describe(int code);

/// The error concerns one message, and others may succeed.
bool dst_kafka_is_refusal(int code);

#pragma clang assume_nonnull end

#endif
