# The image of the Compose files in this folder. It has files where they mount something, and a user that is not root.
FROM ionosphere/hello:demo
USER 0
COPY picky-answer /
RUN mkdir /data /site && echo seed > /data/seed && chown -R 65534:65534 /data && touch /site/default.conf
RUN ln -s site /linked && chmod 1777 /tmp
USER 65534:65534
ENTRYPOINT []
CMD ["/serve"]
