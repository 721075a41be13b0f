# mysite/wsgi.py: append these lines to start the background work under `runserver`.
import sys

if "runserver" in sys.argv:  # only the process that serves loads this file
    from mysite import background

    background.start()
