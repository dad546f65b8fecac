FROM ionosphere/compose-rules:test
RUN uname -m > /data/built-on
