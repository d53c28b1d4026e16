/* The conversation of the matrix (see ../README.md), with Apache's multi-threaded C client. */

#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper.h>

#define SESSION_TIMEOUT_MS 30000
#define LARGE_BYTES 1000000
#define PATH_BYTES 256

#define EXPECT(condition) \
    do { \
        if (!(condition)) { \
            printf("line %d: expected %s\n", __LINE__, #condition); \
            exit(1); \
        } \
    } while (0)

static zhandle_t *zk;
static int64_t session_id;
static const char *home;
static char *watched;
static char large[LARGE_BYTES + 1];

/* The library's thread posts these for each connection, watch event and asynchronous read. */
static sem_t connections;
static sem_t events;
static sem_t reads;

static int last_event_type;
static char *last_event_path;

/* The program is short-lived, so it never frees these strings. */
static char *join(const char *first, const char *second) {
    char *text = malloc(strlen(first) + strlen(second) + 1);
    return strcat(strcpy(text, first), second);
}

static int is_on(const char *variable) {
    return strcmp(getenv(variable), "yes") == 0;
}

static void on_state(zhandle_t *handle, int type, int state, const char *path, void *context) {
    int is_connected = state == ZOO_CONNECTED_STATE || state == ZOO_READONLY_STATE;
    if (is_connected) sem_post(&connections);
}

static void on_event(zhandle_t *handle, int type, int state, const char *path, void *context) {
    if (type == ZOO_SESSION_EVENT) return;
    last_event_type = type;
    last_event_path = strdup(path);
    sem_post(&events);
}

static void on_write(int code, const struct Stat *stat, const void *context) {
    EXPECT(code == ZOK);
}

static void on_read(int code, const char *value, int length, const struct Stat *stat,
                    const void *expected) {
    EXPECT(code == ZOK);
    EXPECT(length == strlen(expected) && memcmp(value, expected, length) == 0);
    sem_post(&reads);
}

static zhandle_t *open_session(void) {
    const char *server = getenv("MATRIX_SERVER");
    const char *secrets = getenv("MATRIX_SECRETS");
    int flags = is_on("MATRIX_READ_ONLY") ? ZOO_READONLY : 0;
    zhandle_t *handle;

    /* Forgets the connections of earlier sessions. */
    while (sem_trywait(&connections) == 0) continue;

    if (is_on("MATRIX_TLS")) {
        char files[4 * PATH_BYTES];
        snprintf(files, sizeof files, "%s/authority.pem,%s/client.crt,%s/client.key,no-password",
                 secrets, secrets, secrets);
        handle = zookeeper_init_ssl(server, files, on_state, SESSION_TIMEOUT_MS, NULL, NULL, flags);
    } else if (is_on("MATRIX_SASL")) {
        EXPECT(sasl_client_init(NULL) == SASL_OK);
        zoo_sasl_params_t sasl = {
            .service = "zookeeper",
            .host = "zk-sasl-md5",
            .mechlist = "DIGEST-MD5",
            .callbacks = zoo_sasl_make_basic_callbacks("bob", NULL, join(secrets, "/password")),
        };
        handle = zookeeper_init_sasl(server, on_state, SESSION_TIMEOUT_MS, NULL, NULL, flags, NULL,
                                     &sasl);
    } else {
        handle = zookeeper_init(server, on_state, SESSION_TIMEOUT_MS, NULL, NULL, flags);
    }

    EXPECT(handle != NULL);
    sem_wait(&connections);
    return handle;
}

static char *create(zhandle_t *handle, const char *name, const char *value, int mode) {
    char *path = malloc(PATH_BYTES);
    int code = zoo_create(handle, join(home, name), value, strlen(value), &ZOO_OPEN_ACL_UNSAFE,
                          mode, path, PATH_BYTES);
    EXPECT(code == ZOK);
    return path;
}

static void watch(zhandle_t *handle, const char *path) {
    struct Stat stat;
    EXPECT(zoo_wexists(handle, path, on_event, NULL, &stat) == ZOK);
}

static void start_read(const char *path, const char *expected) {
    EXPECT(zoo_aget(zk, path, 0, on_read, expected) == ZOK);
}

static void expect_value(const char *path, const char *expected) {
    start_read(path, expected);
    sem_wait(&reads);
}

static void expect_event(int type, const char *path) {
    sem_wait(&events);
    EXPECT(last_event_type == type && strcmp(last_event_path, path) == 0);
}

static void step_connect(void) {
    zk = open_session();
    expect_value(home, "home");
}

static void step_watches(void) {
    struct String_vector children;
    EXPECT(zoo_wget_children(zk, home, on_event, NULL, &children) == ZOK);
    watched = create(zk, "/watched", "first", ZOO_PERSISTENT);
    expect_event(ZOO_CHILD_EVENT, home);

    for (int round = 0; round < 10; round++) {
        watch(zk, watched);
        EXPECT(zoo_set(zk, watched, "again", strlen("again"), -1) == ZOK);
        expect_event(ZOO_CHANGED_EVENT, watched);
    }
}

static void step_pipeline(void) {
    char *path = create(zk, "/pipeline", "", ZOO_PERSISTENT);
    for (int number = 0; number < 200; number++) {
        char value[16];
        int length = sprintf(value, "%d", number);
        EXPECT(zoo_aset(zk, path, value, length, -1, on_write, NULL) == ZOK);
        start_read(path, strdup(value));
    }
    for (int number = 0; number < 200; number++) sem_wait(&reads);
}

static void step_large_values(void) {
    char *path = create(zk, "/large", large, ZOO_PERSISTENT);
    for (int round = 0; round < 3; round++) start_read(path, large);
    for (int round = 0; round < 3; round++) sem_wait(&reads);
}

static void step_multi(void) {
    char *path = join(home, "/multi");
    zoo_op_t ops[2];
    zoo_op_result_t results[2];

    zoo_create_op_init(&ops[0], path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT, NULL, 0);
    zoo_set_op_init(&ops[1], path, "set", strlen("set"), 0, NULL);
    EXPECT(zoo_multi(zk, 2, ops, results) == ZOK);

    zoo_delete_op_init(&ops[0], path, -1);
    zoo_check_op_init(&ops[1], home, 7);
    EXPECT(zoo_multi(zk, 2, ops, results) == ZBADVERSION);
    expect_value(path, "set");
}

static void step_set_watch(void) {
    session_id = zoo_client_id(zk)->client_id;
    watch(zk, watched);
}

static void step_reconnection(void) {
    expect_event(ZOO_CHANGED_EVENT, watched);
    expect_value(watched, "changed");
    EXPECT(zoo_client_id(zk)->client_id == session_id);
}

static void step_lock(void) {
    zhandle_t *rival = open_session();
    create(zk, "/lock", "", ZOO_PERSISTENT);
    char *held = create(zk, "/lock/n-", "", ZOO_EPHEMERAL_SEQUENTIAL);
    char *wanted = create(rival, "/lock/n-", "", ZOO_EPHEMERAL_SEQUENTIAL);
    EXPECT(strcmp(held, wanted) < 0);

    watch(rival, held);
    EXPECT(zoo_delete(zk, held, -1) == ZOK);
    expect_event(ZOO_DELETED_EVENT, held);
    EXPECT(zookeeper_close(rival) == ZOK);
}

static void step_close(void) {
    EXPECT(zookeeper_close(zk) == ZOK);
}

static void step_read_only(void) {
    step_connect();
    expect_value(join(home, "/large"), large);
    EXPECT(zoo_set(zk, home, "", 0, -1) == ZNOTREADONLY);
}

static const struct {
    const char *name;
    void (*run)(void);
} STEPS[] = {
    {"connect", step_connect},
    {"watches", step_watches},
    {"pipeline", step_pipeline},
    {"large-values", step_large_values},
    {"multi", step_multi},
    {"set-watch", step_set_watch},
    {"reconnection", step_reconnection},
    {"lock", step_lock},
    {"close", step_close},
    {"read-only", step_read_only},
};

int main(void) {
    home = getenv("MATRIX_HOME");
    for (int index = 0; index < LARGE_BYTES; index++) large[index] = '0' + index % 10;
    sem_init(&connections, 0, 0);
    sem_init(&events, 0, 0);
    sem_init(&reads, 0, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);

    setlinebuf(stdout);
    puts("ready");
    char step[32];
    while (scanf("%31s", step) == 1) {
        for (size_t index = 0; index < sizeof STEPS / sizeof STEPS[0]; index++) {
            if (strcmp(step, STEPS[index].name) != 0) continue;
            STEPS[index].run();
            printf("ok %s\n", step);
        }
    }
    return 0;
}
