# gunicorn.conf.py: starts the background work in each worker.
def post_worker_init(worker: object) -> None:  # after the fork, and after Django's setup
    from mysite import background

    background.start()
